import { NOTHING, type NodeId } from '../../../../src/entries/core.ts';
import type {
  CommitDecision,
  HeuristicOutcome,
  Vote,
} from '../../../../src/services/transaction/commit/participant.ts';
import type {
  CommitCommand,
  CommitOutput,
  HeuristicReport,
} from '../../../../src/services/transaction/commit/protocol.ts';
import type { PaxosCommitMachine } from '../../../../src/services/transaction/paxos-commit/machine.ts';
import type {
  PaxosCommitMessage,
  PaxosCommitRecord,
} from '../../../../src/services/transaction/paxos-commit/messages.ts';
import type { PaxosCommitOptions } from '../../../../src/services/transaction/paxos-commit/options.ts';
import { paxosCommit } from '../../../../src/services/transaction/paxos-commit/protocol.ts';
import type { PaxosCommitState } from '../../../../src/services/transaction/paxos-commit/state.ts';

/** A message in flight. */
export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: PaxosCommitMessage;
  /** The number of the write that the message waited for, or 0 for none. */
  readonly after: number;
}

interface TestNode {
  machine: PaxosCommitMachine;
  records: PaxosCommitRecord[];
  written: number;
  /** The forced writes: writes that a message had to wait for. */
  readonly forced: Set<number>;
}

/**
 * Nodes whose messages the test delivers in rounds, each of which is one message delay. Writes, votes, commits and
 * aborts complete immediately.
 */
export class Cluster {
  readonly decided: CommitDecision[] = [];
  readonly ends: Record<NodeId, CommitDecision> = {};
  /** Overrides a participant's vote, which defaults to yes. `null` means that it never votes. */
  readonly votes: Record<NodeId, Vote | null> = {};
  /** The heuristic outcomes that participants report instead of applying the decision. */
  readonly heuristics: Record<NodeId, HeuristicOutcome> = {};
  readonly reports: HeuristicReport[] = [];
  readonly refused: number[] = [];
  /** Messages in flight. */
  sent: Envelope[] = [];
  now = 0;
  readonly #options: PaxosCommitOptions;
  readonly #nodes = new Map<NodeId, TestNode>();

  constructor(nodes: readonly NodeId[], options: PaxosCommitOptions) {
    this.#options = options;
    for (const id of nodes) this.start(id);
  }

  /** Starts a node, or restarts it from its stored records. */
  start(id: NodeId, records: readonly PaxosCommitRecord[] = this.#nodes.get(id)?.records ?? []): void {
    const protocol = paxosCommit(this.#options);
    const state = protocol.initialState(id);
    for (const record of records) protocol.replay(state, structuredClone(record));
    const machine = protocol.create(id, state) as PaxosCommitMachine;
    this.#nodes.set(id, { machine, records: [...records], written: 0, forced: new Set() });
    if (machine.wakeAt === -Infinity) this.#step(id, { type: 'wake' });
  }

  /** Stops a node. It receives no more messages, and its messages in flight are dropped. */
  stop(id: NodeId): void {
    this.#nodes.delete(id);
    this.sent = this.sent.filter(({ from }) => from !== id);
  }

  state(id: NodeId): PaxosCommitState {
    return this.#nodes.get(id)!.machine.state();
  }

  records(id: NodeId): readonly PaxosCommitRecord[] {
    return this.#nodes.get(id)!.records;
  }

  /** How many writes were forced, on all nodes. */
  get forcedWrites(): number {
    return [...this.#nodes.values()].reduce((sum, { forced }) => sum + forced.size, 0);
  }

  command(id: NodeId, command: CommitCommand): void {
    this.#step(id, { type: 'command', command });
  }

  commit(id: NodeId, participants: readonly NodeId[], transaction = 't'): void {
    this.command(id, { type: 'commit', transaction, attempt: 0, participants });
  }

  /** Delivers one message. */
  receive(from: NodeId, to: NodeId, message: PaxosCommitMessage): void {
    if (this.#nodes.has(to)) this.#step(to, { type: 'message', from, message });
  }

  /** Delivers all messages in flight, and returns them. */
  round(filter: (envelope: Envelope) => boolean = () => true): readonly Envelope[] {
    const arriving = this.sent;
    this.sent = [];
    for (const envelope of arriving) {
      if (filter(envelope)) this.receive(envelope.from, envelope.to, envelope.message);
    }
    return arriving;
  }

  /** Runs rounds until no message is in flight. */
  settle(filter?: (envelope: Envelope) => boolean): void {
    while (this.sent.length > 0) this.round(filter);
  }

  /** Advances time by `ms`, firing due timers and delivering messages immediately. */
  advance(ms: number, filter?: (envelope: Envelope) => boolean): void {
    const end = this.now + ms;
    this.settle(filter);
    for (;;) {
      const [id, node] = [...this.#nodes].reduce((a, b) => (b[1].machine.wakeAt < a[1].machine.wakeAt ? b : a));
      if (node.machine.wakeAt > end) break;
      this.now = Math.max(this.now, node.machine.wakeAt);
      this.#step(id, { type: 'wake' });
      this.settle(filter);
    }
    this.now = end;
  }

  /** Fires one node's timers until it sends a message. Its messages stay in flight. */
  wake(id: NodeId): void {
    const { machine } = this.#nodes.get(id)!;
    while (this.sent.length === 0 && machine.wakeAt < Infinity) {
      this.now = Math.max(this.now, machine.wakeAt);
      this.#step(id, { type: 'wake' });
    }
  }

  peer(id: NodeId, peer: NodeId, up: boolean): void {
    this.#step(id, { type: 'peer', id: peer, up });
  }

  #step(id: NodeId, input: Parameters<PaxosCommitMachine['step']>[0]): void {
    const node = this.#nodes.get(id)!;
    const { machine, records, forced } = node;
    machine.step(input, this.now);
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      const { writes, messages, outputs } = effects;
      records.push(...structuredClone(writes));
      node.written += writes.length;
      for (const { to, message, after } of messages) {
        if (after > 0) forced.add(after);
        this.sent.push({ from: id, to, message, after });
      }
      for (const { after } of machine.state().toSelf) forced.add(after);
      if (writes.length > 0) machine.step({ type: 'stored', upTo: node.written }, this.now);
      for (const { output } of outputs) this.#deliver(id, output);
    }
  }

  #deliver(id: NodeId, output: CommitOutput): void {
    if (output.type === 'decided') this.decided.push(output.decision);
    if (output.type === 'refused') this.refused.push(output.limit);
    if (output.type === 'heuristic') this.reports.push(output.report);
    if (output.type === 'prepare') {
      const vote = this.votes[id] === undefined ? 'yes' : this.votes[id];
      if (vote !== null) this.command(id, { type: 'voted', transaction: output.transaction, vote });
    }
    if (output.type === 'end') {
      this.ends[id] = output.decision;
      this.command(id, { type: 'ended', transaction: output.transaction, heuristic: this.heuristics[id] ?? null });
    }
  }
}
