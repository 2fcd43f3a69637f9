import { NOTHING, type Decision, type Input, type NodeId, type Outgoing } from '../../../src/entries/core.ts';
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
} from '../../../src/entries/paxos/core.ts';

/** Shorthand for a ballot. */
export function ballot(round: number, proposer: NodeId): Ballot {
  return { round, proposer };
}

/** A value of one byte. */
export function value(byte: number): Uint8Array {
  return Uint8Array.of(byte);
}

/** Options for a scripted node. */
export interface ScriptOptions extends Partial<PaxosOptions> {
  /**
   * The initial journal records.
   * @defaultValue an admitted journal identity
   */
  readonly records?: readonly PaxosRecord[];
  /** @defaultValue `createPaxos` */
  readonly create?: (options: PaxosOptions, state: PaxosState) => PaxosMachine;
}

/** The identity record of a journal that all members know. */
export const ADMITTED_IDENTITY: PaxosRecord = { type: 'identity', identity: 'journal of a', admitted: true };

/** Node `a` of the cluster `a`, `b`, `c`, driven step by step. Writes become durable only when the test says so. */
export class ScriptedNode {
  readonly machine: PaxosMachine;
  /** All records written, including those from before a restart. */
  readonly records: PaxosRecord[];
  readonly outputs: Decision<PaxosOutput>[] = [];
  now = 0;
  #messages: Outgoing<PaxosMessage>[] = [];
  #written = 0;

  constructor({ records = [ADMITTED_IDENTITY], create = createPaxos, ...options }: ScriptOptions = {}) {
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

  /** Marks all writes as durable. */
  stored(): void {
    this.input({ type: 'stored', upTo: this.#written });
  }

  /** Advances the time to the machine's next wake-up. */
  wake(): void {
    this.now = Math.max(this.now, this.machine.wakeAt);
    this.input({ type: 'wake' });
  }

  /** Clears the sent messages and returns them, optionally filtered by type and recipient. */
  sent(type?: PaxosMessage['type'], to?: NodeId): Outgoing<PaxosMessage>[] {
    const messages = this.#messages;
    this.#messages = [];
    return messages.filter(
      ({ message, to: other }) => (type ?? message.type) === message.type && (to ?? other) === other,
    );
  }

  /** The ballot of the current attempt. */
  get ballot(): Ballot {
    return this.machine.state().attempt!.ballot!;
  }

  /** Proposes a value and makes the node's own promise durable. */
  prepare(byte: number): Ballot {
    this.propose(byte);
    this.stored();
    this.sent();
    return this.ballot;
  }
}
