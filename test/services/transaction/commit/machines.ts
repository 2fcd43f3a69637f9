import { NOTHING, type Machine, type NodeId } from '../../../../src/entries/core.ts';
import type {
  AnyCommitProtocol,
  CommitCommand,
  CommitOutput,
  Vote,
} from '../../../../src/entries/transaction/commit.ts';

interface SentMessage {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: { readonly type: string };
}

/**
 * Runs a protocol's state machines without faults or delays, to count messages and writes. Their resources vote, commit
 * and abort immediately.
 */
export class Machines {
  readonly sent: SentMessage[] = [];
  /** The forced writes (writes that a message or an output waited for), as `<node> <write number>`. */
  readonly forced = new Set<string>();
  readonly answers: string[] = [];
  readonly #machines = new Map<NodeId, Machine<unknown, CommitCommand, CommitOutput, unknown, unknown>>();
  readonly #votes: Readonly<Record<NodeId, Vote>>;

  /** @param votes - each participant's vote */
  constructor(protocol: AnyCommitProtocol, coordinator: NodeId, votes: Readonly<Record<NodeId, Vote>>) {
    this.#votes = votes;
    for (const id of [coordinator, ...Object.keys(votes)]) {
      const machine = protocol.create(id, protocol.initialState(id));
      machine.step({ type: 'wake' }, 0);
      this.#machines.set(id, machine);
    }
  }

  /** Sends a command to a node, and delivers messages until none is in flight. */
  run(id: NodeId, command: CommitCommand): void {
    this.#machines.get(id)!.step({ type: 'command', command }, 0);
    let delivered = this.sent.length;
    this.#drainEffects(id);
    for (; delivered < this.sent.length; delivered++) {
      const { from, to, message } = this.sent[delivered]!;
      this.#machines.get(to)!.step({ type: 'message', from, message }, 0);
      this.#drainEffects(to);
    }
  }

  /** Fires a node's timer. */
  wake(id: NodeId): void {
    const machine = this.#machines.get(id)!;
    machine.step({ type: 'wake' }, machine.wakeAt);
    this.#drainEffects(id);
  }

  #drainEffects(id: NodeId): void {
    const machine = this.#machines.get(id)!;
    for (let effects = machine.take(); effects !== NOTHING; effects = machine.take()) {
      for (const { to, message, after } of effects.messages) {
        if (after > 0) this.forced.add(`${id} ${after}`);
        this.sent.push({ from: id, to, message: message as SentMessage['message'] });
      }
      for (const { output, after } of effects.outputs) {
        if (after > 0) this.forced.add(`${id} ${after}`);
        this.#handleOutput(id, output);
      }
    }
  }

  #handleOutput(id: NodeId, output: CommitOutput): void {
    const machine = this.#machines.get(id)!;
    const answer = (command: CommitCommand): void => machine.step({ type: 'command', command }, 0);
    if (output.type === 'decided') this.answers.push(output.decision);
    if (output.type === 'prepare') {
      answer({ type: 'voted', transaction: output.transaction, vote: this.#votes[id]! });
    }
    if (output.type === 'end') answer({ type: 'ended', transaction: output.transaction, heuristic: null });
  }
}
