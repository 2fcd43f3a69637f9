/**
 * The model checker's cache of node states and node steps. States, envelopes (messages with sender and receiver),
 * commands, timers and notices (peer up and down events) are all referred to by numeric ids.
 */
import type { Input } from '../../../core/machine.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { findDifference } from '../compare.ts';
import { Interner } from './interner.ts';
import type { Envelope, ExploredNode, MachineModel } from './machine-model.ts';
import { armedTimers, makeDue, NodeRun, resetRandom, type NodeEvent } from './node-run.ts';
import { clonePlain } from './plain.ts';
import { scriptedRandom } from './scripted-random.ts';
import { TupleTable } from './tuple-table.ts';

/**
 * An input for one step of a node. `store` makes the oldest pending writes durable, and a crash's `keep` is the number
 * of pending writes that survive it.
 */
export type NodeInput =
  | { readonly type: 'message'; readonly envelope: number }
  | { readonly type: 'command'; readonly command: number }
  | { readonly type: 'timer'; readonly timer: number }
  | { readonly type: 'peer'; readonly notice: number }
  | { readonly type: 'store' }
  | { readonly type: 'crash'; readonly keep: number }
  | { readonly type: 'start' };

/** The result of one step of a node. */
export interface StepOutcome<Message, Output> {
  /** The id of this outcome, unique among all outcomes. */
  readonly id: number;
  /** The id of the node's state after the step. */
  readonly node: number;
  /** The ids of the envelopes that the node sent. */
  readonly sent: readonly number[];
  /** The messages and outputs of the step, in order. */
  readonly events: readonly NodeEvent<Message, Output>[];
}

/**
 * The timer name for a machine whose state has no `timers` field. Such a machine is treated as having a single timer,
 * due at its `wakeAt`.
 */
const WAKE = 'wake';

const KINDS = ['message', 'command', 'timer', 'peer', 'store', 'crash', 'start'] as const;

/**
 * Interns nodes, messages and commands, and memoizes node steps. A step depends only on the node's state and its input,
 * so each is computed once. Millions of system states are typically built from a few thousand node states.
 */
export class NodeTable<Message, Command, Output, Write, State, History> {
  readonly interner = new Interner(true);
  readonly #model: MachineModel<Message, Command, Output, Write, State, History>;
  readonly #nodeIndexes: ReadonlyMap<NodeId, number>;
  readonly #envelopes = new TupleTable();
  readonly #tuple = new Uint32Array(4);
  readonly #steps = new TupleTable();
  readonly #outcomes: (readonly StepOutcome<Message, Output>[])[] = [];
  readonly #timerNames: string[] = [];
  /** Caches the timers that may fire, by node state and node index. */
  readonly #timers: (readonly number[])[] = [];
  readonly #notices: (readonly number[])[] = [];
  #outcomeCount = 0;

  constructor(model: MachineModel<Message, Command, Output, Write, State, History>) {
    this.#model = model;
    this.#nodeIndexes = new Map(model.nodes.map((id, nodeIndex) => [id, nodeIndex]));
  }

  /** Returns the node state with an id. */
  node(id: number): ExploredNode<State> {
    return this.interner.value(id) as ExploredNode<State>;
  }

  /** Returns the id of a node's state before its first start. */
  initialNode(id: NodeId): number {
    return this.#freshNode(this.#model.initialState(id));
  }

  /** Returns the envelope with an id. */
  envelope(envelopeId: number): Envelope<Message> {
    const start = this.#envelopes.start(envelopeId);
    const { words } = this.#envelopes;
    const { nodes } = this.#model;
    const message = this.interner.value(words[start + 2]!) as Message;
    return { from: nodes[words[start]!]!, to: nodes[words[start + 1]!]!, message };
  }

  /** The index of the node that receives an envelope. */
  destination(envelopeId: number): number {
    return this.#envelopes.words[this.#envelopes.start(envelopeId) + 1]!;
  }

  /** A number that identifies an envelope's sender and receiver. */
  pair(envelopeId: number): number {
    const start = this.#envelopes.start(envelopeId);
    return this.#envelopes.words[start]! * this.#model.nodes.length + this.#envelopes.words[start + 1]!;
  }

  /** The ids of a node's armed timers that may fire. */
  timers(nodeIndex: number, node: number): readonly number[] {
    const key = node * this.#model.nodes.length + nodeIndex;
    return (this.#timers[key] ??= this.#findTimers(nodeIndex, node));
  }

  #findTimers(nodeIndex: number, node: number): readonly number[] {
    const { state } = this.node(node);
    const id = this.#model.nodes[nodeIndex]!;
    const armed = armedTimers(state) ?? (this.#wakeAt(nodeIndex, node) < Infinity ? [WAKE] : []);
    const names = armed.filter((name) => this.#model.mayFire?.(id, name, state) ?? true);
    return names.map((name) => {
      const existing = this.#timerNames.indexOf(name);
      return existing >= 0 ? existing : this.#timerNames.push(name) - 1;
    });
  }

  /** When a machine in that state would wake. */
  #wakeAt(nodeIndex: number, node: number): number {
    return this.#model.create(this.#model.nodes[nodeIndex]!, clonePlain(this.node(node).state)).wakeAt;
  }

  /** The name of a timer. */
  timerName(timer: number): string {
    return this.#timerNames[timer]!;
  }

  /** The ids of the commands that a node may receive. */
  commands(nodeIndex: number, node: number, commandCount: number): readonly number[] {
    const commands = this.#model.commands?.(this.#model.nodes[nodeIndex]!, this.node(node).state, commandCount) ?? [];
    return commands.map((command) => this.interner.id(command));
  }

  /** The peer notifications that a node may receive, encoded as numbers. {@link peerOf} decodes them. */
  notices(nodeIndex: number, node: number): readonly number[] {
    const key = node * this.#model.nodes.length + nodeIndex;
    return (this.#notices[key] ??= this.#findNotices(nodeIndex, node));
  }

  #findNotices(nodeIndex: number, node: number): readonly number[] {
    const { nodes } = this.#model;
    const { state } = this.node(node);
    const all = nodes.flatMap((_, peer) => (peer === nodeIndex ? [] : [2 * peer, 2 * peer + 1]));
    return all.filter((notice) => {
      const { id, up } = this.peerOf(notice);
      return this.#model.mayNotice?.(nodes[nodeIndex]!, id, up, state) ?? true;
    });
  }

  /** Decodes a notice into the peer's id and whether the peer connected. */
  peerOf(notice: number): { readonly id: NodeId; readonly up: boolean } {
    return { id: this.#model.nodes[notice >> 1]!, up: (notice & 1) === 1 };
  }

  /** Returns the possible outcomes of an input, one for each distinct result of the random draws. */
  step(nodeIndex: number, node: number, input: NodeInput): readonly StepOutcome<Message, Output>[] {
    this.#tuple[0] = nodeIndex;
    this.#tuple[1] = node;
    this.#tuple[2] = KINDS.indexOf(input.type);
    this.#tuple[3] = inputArgumentOf(input);
    const key = this.#steps.add(this.#tuple, 4);
    return (this.#outcomes[key] ??= this.#explore(nodeIndex, node, input));
  }

  #explore(nodeIndex: number, node: number, input: NodeInput): readonly StepOutcome<Message, Output>[] {
    const { draws = [0.5] } = this.#model;
    const [first] = draws;
    const run = this.#run(nodeIndex, node, input, first!, first!);
    const drawn = run.drawCount(); // read before normalization resets the generator
    const outcomes = [this.#outcome(run)];
    if (drawn === 0 || draws.length === 1) return outcomes;
    for (const firstDraw of draws) {
      for (const secondDraw of draws) {
        const other = this.#outcome(this.#run(nodeIndex, node, input, firstDraw, secondDraw));
        if (!outcomes.some((existing) => sameOutcome(existing, other))) outcomes.push(other);
      }
    }
    return outcomes;
  }

  #outcome(run: NodeRun<Message, Command, Output, Write, State, History>): StepOutcome<Message, Output> {
    const node = this.interner.id(run.finish());
    const events = run.events.filter((event) => event.type === 'output' || this.#nodeIndexes.has(event.envelope.to));
    const sent = events.flatMap((event) => (event.type === 'sent' ? [this.envelopeId(event.envelope)] : []));
    return { id: this.#outcomeCount++, node, sent, events };
  }

  /** Interns an envelope, and returns its id. */
  envelopeId({ from, to, message }: Envelope<Message>): number {
    this.#tuple[0] = this.#nodeIndexes.get(from)!;
    this.#tuple[1] = this.#nodeIndexes.get(to)!;
    this.#tuple[2] = this.interner.id(message);
    return this.#envelopes.add(this.#tuple, 3);
  }

  #run(
    nodeIndex: number,
    node: number,
    input: NodeInput,
    first: number,
    second: number,
  ): NodeRun<Message, Command, Output, Write, State, History> {
    const id = this.#model.nodes[nodeIndex]!;
    const before = this.#prepareNode(this.node(node), input);
    const run = new NodeRun(this.#model, id, before, scriptedRandom(first, second));
    if (input.type === 'timer' && before === this.node(node)) run.now = Math.max(0, this.#wakeAt(nodeIndex, node));
    if (input.type === 'start' || input.type === 'crash') run.start();
    else if (input.type === 'store') run.storeOldest();
    else run.input(this.#inputOf(input));
    return run;
  }

  /** Prepares a node for an input: makes the timer due, or restarts the node from its durable state after a crash. */
  #prepareNode(node: ExploredNode<State>, input: NodeInput): ExploredNode<State> {
    if (input.type === 'timer') {
      if (armedTimers(node.state) === undefined) return node; // the caller advances `now` instead
      return { ...node, state: makeDue(node.state, this.#timerNames[input.timer]!) };
    }
    if (input.type !== 'crash') return node;
    const durable = clonePlain(node.durable)!;
    const kept = node.pending.flat().slice(0, input.keep) as Write[];
    for (const write of kept) this.#model.replay?.(durable, clonePlain(write));
    return this.node(this.#freshNode(durable));
  }

  #freshNode(state: State): number {
    const durable = (this.#model.crashes ?? 0) > 0 ? resetRandom(clonePlain(state)) : null;
    return this.interner.id({ state, durable, pending: [], held: [], written: 0, stored: 0 });
  }

  #inputOf(input: NodeInput): Input<Message, Command> {
    if (input.type === 'command') return { type: 'command', command: this.interner.value(input.command) as Command };
    if (input.type === 'peer') return { type: 'peer', ...this.peerOf(input.notice) };
    if (input.type !== 'message') return { type: 'wake' };
    const { from, message } = this.envelope(input.envelope);
    return { type: 'message', from, message };
  }
}

function inputArgumentOf(input: NodeInput): number {
  switch (input.type) {
    case 'message':
      return input.envelope;
    case 'command':
      return input.command;
    case 'timer':
      return input.timer;
    case 'peer':
      return input.notice;
    case 'crash':
      return input.keep;
    default:
      return 0;
  }
}

/** Whether two outcomes have the same node state and structurally equal events. */
function sameOutcome<Message, Output>(a: StepOutcome<Message, Output>, b: StepOutcome<Message, Output>): boolean {
  return a.node === b.node && findDifference(a.events, b.events) === null;
}
