/**
 * Generates the model checker's transitions for a cluster of protocol state machines: message delivery, loss and
 * duplication, timers, peer up and down notices, disk writes, commands and crashes. An envelope is a message with its
 * sender and receiver.
 */
import { QuorateError } from '../../../core/errors.ts';
import { incrementCounter, countOf, type Counter } from './counters.ts';
import type { Envelope, ExploredNode, MachineModel, MachinesState } from './machine-model.ts';
import { Networks } from './network.ts';
import { NodeTable, type NodeInput, type StepOutcome } from './node-table.ts';
import { describePlain } from './plain.ts';
import { NodePermutations } from './renamings.ts';
import type { StateSpace, Step } from './space.ts';
import { SymmetryCheck } from './symmetry-check.ts';
import { TupleTable } from './tuple-table.ts';

/** Sentinel for a step that delivered no message. */
const NO_ENVELOPE = 0xffff_ffff;
const NO_NETWORK = 0xffff_ffff;
/**
 * How far `#isObsolete` follows a chain of replies to decide whether a message has no effect. A longer chain, which may
 * be endless, is assumed to have an effect.
 */
const MAX_REPLY_DEPTH = 3;

/**
 * The state space of a cluster of machines. A state is encoded as 32-bit words: one interned id for each node's state,
 * one for the network and one for the history. A last word packs the counts of crashes, commands, peer notifications,
 * losses and duplications. A step replaces some of these words.
 */
export class MachineSpace<Message, Command, Output, Write, State, History> implements StateSpace<
  MachinesState<Message, State, History>
> {
  readonly width: number;
  readonly successor: Uint32Array<ArrayBuffer>;
  readonly #model: MachineModel<Message, Command, Output, Write, State, History>;
  readonly #nodes: NodeTable<Message, Command, Output, Write, State, History>;
  readonly #networks: Networks;
  readonly #histories = new TupleTable();
  readonly #nextHistories: number[] = [];
  readonly #tuple = new Uint32Array(3);
  readonly #maxInFlight: number;
  readonly #maxLosses: number;
  readonly #maxDuplications: number;
  // The indexes of the words that follow the nodes in a state.
  readonly #networkIndex: number;
  readonly #historyIndex: number;
  readonly #countersIndex: number;
  /** The permutations of node ids for symmetry reduction; `null` if the model declares no symmetry. */
  readonly #permutations: NodePermutations<Message, Command, Output, Write, State, History> | null;
  readonly #symmetryCheck: SymmetryCheck | null;
  /** A copy of `successor` from before symmetry reduction replaced it with its canonical form. */
  readonly #unreducedSuccessor: Uint32Array<ArrayBuffer>;
  /** Describes the step that led to `successor`. */
  #label: () => string = () => 'start';

  constructor(model: MachineModel<Message, Command, Output, Write, State, History>) {
    this.#model = model;
    this.#nodes = new NodeTable(model);
    this.#networks = new Networks(model.network ?? {}, (envelope) => this.#nodes.pair(envelope));
    const { maxInFlight = Infinity, lossy = false, duplicating = false } = model.network ?? {};
    this.#maxInFlight = maxInFlight;
    this.#maxLosses = lossy === true ? Infinity : Number(lossy);
    this.#maxDuplications = duplicating === true ? 0 : Number(duplicating); // `Networks` handles unlimited duplication
    this.#networkIndex = model.nodes.length;
    this.#historyIndex = this.#networkIndex + 1;
    this.#countersIndex = this.#networkIndex + 2;
    this.width = model.nodes.length + 3;
    this.successor = new Uint32Array(this.width);
    this.#unreducedSuccessor = new Uint32Array(this.width);
    const permutations = model.symmetry && new NodePermutations(model, this.#nodes, this.#networks, this.width);
    this.#permutations = permutations ?? null;
    this.#symmetryCheck = permutations === undefined ? null : new SymmetryCheck(this, permutations);
  }

  initial(emit: () => void): void {
    const permutations = this.#permutations;
    if (permutations === null) return this.#initialStates(emit);
    this.#symmetryCheck?.checkInitial((visit) => this.#initialStates(visit));
    this.#initialStates(() => this.#canonicalize(emit));
  }

  #initialStates(emit: () => void): void {
    const words = new Uint32Array(this.width);
    this.#model.nodes.forEach((id, nodeIndex) => (words[nodeIndex] = this.#nodes.initialNode(id)));
    words[this.#networkIndex] = this.#networks.empty();
    words[this.#historyIndex] = this.#nodes.interner.id(this.#model.history?.initial ?? null);
    this.#label = () => 'start';
    this.#startFrom(words, 0, emit);
  }

  /**
   * Starts the nodes from `nodeIndex` on, recursively, and emits an initial state for each combination of their
   * outcomes.
   */
  #startFrom(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    if (nodeIndex === this.#model.nodes.length) {
      this.successor.set(words);
      return emit();
    }
    for (const outcome of this.#nodes.step(nodeIndex, words[nodeIndex]!, { type: 'start' })) {
      this.#apply(words, nodeIndex, outcome, words[this.#networkIndex]!, NO_ENVELOPE);
      this.#startFrom(this.successor.slice(), nodeIndex + 1, emit);
    }
  }

  expand(words: Uint32Array, emit: () => void): void {
    if (this.#permutations === null) return this.#expand(words, emit);
    this.#symmetryCheck?.checkSteps(words, (from, visit) => this.#expand(from, visit));
    this.#expand(words, () => this.#canonicalize(emit));
  }

  /** Replaces `successor` with the representative of its symmetry class. */
  #canonicalize(emit: () => void): void {
    this.#unreducedSuccessor.set(this.successor);
    this.#permutations?.canonicalize(this.successor);
    emit();
  }

  isStutter(words: Uint32Array): boolean {
    const actual = this.#permutations === null ? this.successor : this.#unreducedSuccessor;
    return actual.every((word, i) => word === words[i]);
  }

  #expand(words: Uint32Array, emit: () => void): void {
    this.#deliver(words, emit);
    for (let nodeIndex = 0; nodeIndex < this.#model.nodes.length; nodeIndex++) {
      this.#fireTimers(words, nodeIndex, emit);
      this.#notifyOfPeers(words, nodeIndex, emit);
      this.#completeWrite(words, nodeIndex, emit);
      this.#submitCommands(words, nodeIndex, emit);
      this.#crash(words, nodeIndex, emit);
    }
  }

  #deliver(words: Uint32Array, emit: () => void): void {
    const network = words[this.#networkIndex]!;
    const mayDuplicate = countOf(words[this.#countersIndex]!, 'duplications') < this.#maxDuplications;
    for (const envelope of this.#networks.deliverable(network)) {
      const nodeIndex = this.#nodes.destination(envelope);
      for (const outcome of this.#nodes.step(nodeIndex, words[nodeIndex]!, { type: 'message', envelope })) {
        if (!this.#networks.ordered && isNoOp(words[nodeIndex]!, outcome)) continue;
        let withoutCopy = NO_NETWORK;
        this.#label = () => this.#describe(envelope);
        for (const next of this.#networks.afterDelivery(network, envelope)) {
          if (next === network && isNoOp(words[nodeIndex]!, outcome)) continue;
          this.#apply(words, nodeIndex, outcome, next, envelope);
          withoutCopy = this.successor[this.#networkIndex]!;
          emit();
        }
        if (!mayDuplicate || isNoOp(words[nodeIndex]!, outcome)) continue;
        this.#label = () => `${this.#describe(envelope)}, which also stays in flight`;
        this.#apply(words, nodeIndex, outcome, network, envelope);
        if (this.successor[this.#networkIndex] === withoutCopy) continue; // the duplicate would have no effect
        this.#withCounter('duplications', emit)();
      }
      this.#dropMessage(words, envelope, emit);
    }
  }

  /**
   * Drops a message. In an ordered network only the head of a queue can be lost; later messages can be lost once they
   * reach the head.
   */
  #dropMessage(words: Uint32Array, envelope: number, emit: () => void): void {
    if (countOf(words[this.#countersIndex]!, 'losses') >= this.#maxLosses) return;
    this.successor.set(words);
    this.successor[this.#networkIndex] = this.#networks.without(words[this.#networkIndex]!, envelope);
    this.#label = () => `lost: ${this.#describe(envelope)}`;
    if (this.#maxLosses === Infinity) emit();
    else this.#withCounter('losses', emit)();
  }

  #fireTimers(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    for (const timer of this.#nodes.timers(nodeIndex, words[nodeIndex]!)) {
      const label = (): string => `${this.#model.nodes[nodeIndex]!}: timer ${this.#nodes.timerName(timer)}`;
      this.#step(words, nodeIndex, { type: 'timer', timer }, label, emit);
    }
  }

  #notifyOfPeers(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    if (countOf(words[this.#countersIndex]!, 'notices') >= (this.#model.peerNotices ?? 0)) return;
    for (const notice of this.#nodes.notices(nodeIndex, words[nodeIndex]!)) {
      const label = (): string => {
        const { id, up } = this.#nodes.peerOf(notice);
        return `${this.#model.nodes[nodeIndex]!}: notices that ${id} ${up ? 'connected' : 'disconnected'}`;
      };
      this.#step(words, nodeIndex, { type: 'peer', notice }, label, this.#withCounter('notices', emit));
    }
  }

  /** Wraps `emit` so that it first increments a counter. */
  #withCounter(counter: Counter, emit: () => void): () => void {
    return () => {
      this.successor[this.#countersIndex] = incrementCounter(this.successor[this.#countersIndex]!, counter);
      emit();
    };
  }

  #completeWrite(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    const writes = this.#nodes.node(words[nodeIndex]!).pending[0];
    if (writes === undefined) return;
    const label = (): string => `${this.#model.nodes[nodeIndex]!}: stored ${describePlain(writes)}`;
    this.#step(words, nodeIndex, { type: 'store' }, label, emit);
  }

  #submitCommands(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    const commandCount = countOf(words[this.#countersIndex]!, 'commands');
    if (this.#model.commands === undefined || commandCount >= (this.#model.maxCommands ?? 1)) return;
    for (const command of this.#nodes.commands(nodeIndex, words[nodeIndex]!, commandCount)) {
      const label = (): string =>
        `${this.#model.nodes[nodeIndex]!}: command ${describePlain(this.#nodes.interner.value(command))}`;
      this.#step(words, nodeIndex, { type: 'command', command }, label, this.#withCounter('commands', emit));
    }
  }

  #crash(words: Uint32Array, nodeIndex: number, emit: () => void): void {
    if (countOf(words[this.#countersIndex]!, 'crashes') >= (this.#model.crashes ?? 0)) return;
    const pendingWrites = this.#nodes.node(words[nodeIndex]!).pending.flat().length;
    for (let survivingWrites = 0; survivingWrites <= pendingWrites; survivingWrites++) {
      const label = (): string => {
        const kept = pendingWrites === 0 ? '' : `, ${survivingWrites} of ${pendingWrites} pending writes kept`;
        return `${this.#model.nodes[nodeIndex]!}: crash and restart${kept}`;
      };
      this.#step(
        words,
        nodeIndex,
        { type: 'crash', keep: survivingWrites },
        label,
        this.#withCounter('crashes', emit),
        true,
      );
    }
  }

  /** Generates a step that is not a delivery. A step that changes nothing is skipped, unless `always` is set. */
  #step(
    words: Uint32Array,
    nodeIndex: number,
    input: NodeInput,
    label: () => string,
    emit: () => void,
    always = input.type === 'command',
  ): void {
    for (const outcome of this.#nodes.step(nodeIndex, words[nodeIndex]!, input)) {
      if (!always && isNoOp(words[nodeIndex]!, outcome)) continue;
      this.#label = label;
      this.#apply(words, nodeIndex, outcome, words[this.#networkIndex]!, NO_ENVELOPE);
      emit();
    }
  }

  /**
   * Builds the next state in `successor`: a copy of `words` with the node's new state, `network` plus the messages that
   * the node sent, and the updated history.
   */
  #apply(
    words: Uint32Array,
    nodeIndex: number,
    outcome: StepOutcome<Message, Output>,
    network: number,
    received: number,
  ): void {
    this.successor.set(words);
    this.successor[nodeIndex] = outcome.node;
    this.successor[this.#networkIndex] = outcome.sent.reduce((all, sent) => this.#networks.with(all, sent), network);
    if (this.#model.monotonic === true && !this.#networks.ordered) this.#removeObsolete();
    if (this.#model.history === undefined) return;
    this.successor[this.#historyIndex] = this.#advanceHistory(words[this.#historyIndex]!, nodeIndex, outcome, received);
  }

  /** Removes messages that have no effect from the network of `successor`. */
  #removeObsolete(): void {
    for (const envelope of this.#networks.envelopes(this.successor[this.#networkIndex]!)) {
      if (!this.#isObsolete(envelope)) continue;
      this.successor[this.#networkIndex] = this.#networks.without(this.successor[this.#networkIndex]!, envelope);
    }
  }

  /** Whether neither a message nor its transitive replies would change anything in `successor`. */
  #isObsolete(envelope: number, depth = 0): boolean {
    if (depth > MAX_REPLY_DEPTH) return false;
    const nodeIndex = this.#nodes.destination(envelope);
    const node = this.successor[nodeIndex]!;
    for (const outcome of this.#nodes.step(nodeIndex, node, { type: 'message', envelope })) {
      if (outcome.node !== node || outcome.events.length > outcome.sent.length) return false;
      for (const reply of outcome.sent) if (!this.#isObsolete(reply, depth + 1)) return false;
    }
    return true;
  }

  #advanceHistory(history: number, nodeIndex: number, outcome: StepOutcome<Message, Output>, received: number): number {
    this.#tuple[0] = history;
    this.#tuple[1] = outcome.id;
    this.#tuple[2] = received;
    const key = this.#histories.add(this.#tuple, 3);
    return (this.#nextHistories[key] ??= this.#nextHistory(history, nodeIndex, outcome, received));
  }

  #nextHistory(historyId: number, nodeIndex: number, outcome: StepOutcome<Message, Output>, received: number): number {
    const { received: onReceived, sent: onSent, output: onOutput } = this.#model.history!;
    let history = this.#nodes.interner.value(historyId) as History;
    if (received !== NO_ENVELOPE && onReceived !== undefined) {
      history = onReceived(history, this.#nodes.envelope(received));
    }
    for (const event of outcome.events) {
      if (event.type === 'sent') history = onSent === undefined ? history : onSent(history, event.envelope);
      else if (onOutput !== undefined) history = onOutput(history, this.#model.nodes[nodeIndex]!, event.output);
    }
    return this.#nodes.interner.id(history);
  }

  within(): boolean {
    if (this.#networks.size(this.successor[this.#networkIndex]!) > this.#maxInFlight) return false;
    return this.#model.within?.(this.state(this.successor)) ?? true;
  }

  state(words: Uint32Array): MachinesState<Message, State, History> {
    const nodes: Record<string, ExploredNode<State>> = {};
    this.#model.nodes.forEach((id, nodeIndex) => (nodes[id] = this.#nodes.node(words[nodeIndex]!)));
    const messages: Envelope<Message>[] = [];
    for (const envelope of this.#networks.envelopes(words[this.#networkIndex]!)) {
      messages.push(this.#nodes.envelope(envelope));
    }
    const history = this.#nodes.interner.value(words[this.#historyIndex]!) as History;
    const counts = words[this.#countersIndex]!;
    return {
      nodes,
      messages,
      history,
      crashes: countOf(counts, 'crashes'),
      commands: countOf(counts, 'commands'),
      notices: countOf(counts, 'notices'),
      losses: countOf(counts, 'losses'),
      duplications: countOf(counts, 'duplications'),
    };
  }

  /**
   * Converts a path of encoded states into readable steps by running them again. Symmetry reduction may have permuted
   * the node ids of each state in `chain`, so the replay follows the unpermuted states, in which the ids are
   * consistent.
   */
  replayPath(chain: readonly Uint32Array[]): readonly Step<MachinesState<Message, State, History>>[] {
    let actual: Uint32Array | undefined;
    return chain.map((words) => {
      let action: string | undefined;
      const from = actual;
      const compare = (): void => {
        if (action !== undefined || !this.successor.every((word, i) => word === words[i])) return;
        action = this.#label();
        actual = this.#permutations === null ? words : this.#unreducedSuccessor.slice();
      };
      const visit = (): void => this.#canonicalize(compare);
      if (from === undefined) this.#initialStates(visit);
      else this.#expand(from, visit);
      if (action === undefined)
        throw new QuorateError(
          'not-deterministic',
          'a machine gave different results for the same step; it must be deterministic',
        );
      return { action, state: this.state(actual!) };
    });
  }

  #describe(envelopeId: number): string {
    const { from, to, message } = this.#nodes.envelope(envelopeId);
    return `${from} -> ${to}: ${this.#model.describe?.(message) ?? describePlain(message)}`;
  }
}

function isNoOp<Message, Output>(node: number, outcome: StepOutcome<Message, Output>): boolean {
  return outcome.node === node && outcome.events.length === 0;
}
