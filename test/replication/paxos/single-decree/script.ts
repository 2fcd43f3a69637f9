import { NOTHING, type Decision, type Input, type NodeId, type Outgoing } from '../../../../src/entries/core.js';
import {
  createPaxos,
  initialPaxosState,
  replayPaxos,
  type Ballot,
  type PaxosCommand,
  type PaxosMachine,
  type PaxosMessage,
  type PaxosOptions,
  type PaxosOutput,
  type PaxosRecord,
  type PaxosState,
} from '../../../../src/entries/paxos/core.js';

/** A ballot, short. */
export function ballot(round: number, proposer: NodeId): Ballot {
  return { round, proposer };
}

/** A value of one byte. */
export function value(byte: number): Uint8Array {
  return Uint8Array.of(byte);
}

/** How a scripted node begins. */
export interface ScriptOptions extends Partial<PaxosOptions> {
  /** What its disk holds. @defaultValue the identity of a journal that all others know */
  readonly records?: readonly PaxosRecord[];
  /** @defaultValue `createPaxos` */
  readonly create?: (options: PaxosOptions, state: PaxosState) => PaxosMachine;
}

/** A journal that is known to all. */
export const KNOWN: PaxosRecord = { type: 'identity', identity: 'journal of a', admitted: true };

/** Node `a` of `a`, `b` and `c`, told what happens step by step. Its disk is as slow as the test lets it be. */
export class ScriptedNode {
  readonly machine: PaxosMachine;
  /** Everything that it has written, in this run and before. */
  readonly records: PaxosRecord[];
  readonly outputs: Decision<PaxosOutput>[] = [];
  now = 0;
  #messages: Outgoing<PaxosMessage>[] = [];
  #written = 0;

  constructor({ records = [KNOWN], create = createPaxos, ...options }: ScriptOptions = {}) {
    const all = { id: 'a', members: ['a', 'b', 'c'], ...options };
    const state = initialPaxosState(all);
    for (const record of records) replayPaxos(state, record);
    this.records = [...records];
    this.machine = create(all, state);
    this.input({ type: 'wake' });
    this.sent();
  }

  input(input: Input<PaxosMessage, PaxosCommand>): void {
    this.machine.step(input, this.now);
    for (let effects = this.machine.take(); effects !== NOTHING; effects = this.machine.take()) {
      this.records.push(...effects.writes);
      this.#written += effects.writes.length;
      this.#messages.push(...effects.messages);
      this.outputs.push(...effects.outputs);
    }
  }

  propose(byte: number): void {
    this.input({ type: 'command', command: { type: 'propose', value: value(byte) } });
  }

  receive(from: NodeId, message: PaxosMessage): void {
    this.input({ type: 'message', from, message });
  }

  /** All that was written is durable. */
  stored(): void {
    this.input({ type: 'stored', upTo: this.#written });
  }

  /** Time passes until the machine wants to be woken. */
  wake(): void {
    this.now = Math.max(this.now, this.machine.wakeAt);
    this.input({ type: 'wake' });
  }

  /** What it has sent since it was last asked, of one type or to one node. */
  sent(type?: PaxosMessage['type'], to?: NodeId): Outgoing<PaxosMessage>[] {
    const messages = this.#messages;
    this.#messages = [];
    return messages.filter(
      ({ message, to: other }) => (type ?? message.type) === message.type && (to ?? other) === other,
    );
  }

  /** The ballot of its present attempt. */
  get ballot(): Ballot {
    return this.machine.state().attempt!.ballot!;
  }

  /** Proposes, and has its own promise durable. */
  prepare(byte: number): Ballot {
    this.propose(byte);
    this.stored();
    this.sent();
    return this.ballot;
  }
}
