import { NOTHING, type Decision, type Input, type NodeId, type Outgoing } from '../../../src/entries/core.ts';
import {
  initialRegisterState,
  RegisterMachine,
  replayRegister,
  type Ballot,
  type Once,
  type Register,
  type RegisterCommand,
  type RegisterMessage,
  type RegisterOptions,
  type RegisterOutput,
  type RegisterRecord,
} from '../../../src/entries/paxos/core.ts';
import type { RegisterItems } from '../../../src/paxos/register/messages.ts';

/** The change functions used by the tests. */
export const changes = {
  add: (sum: number | null, by: number): number => (sum ?? 0) + by,
  set: (_: unknown, value: unknown): unknown => value,
  /** Compare-and-swap: throws unless the current value is `from`. */
  swap(value: unknown, [from, to]: readonly [unknown, unknown]): unknown {
    if (value !== from) throw new Error(`it is ${String(value)}`);
    return to;
  },
};

/** Shorthand for a ballot. */
export function ballot(round: number, proposer: NodeId): Ballot {
  return { round, proposer };
}

/** Options for a scripted node. */
export interface ScriptOptions extends Partial<RegisterOptions> {
  /**
   * The initial journal records.
   * @defaultValue a single `admitted` record
   */
  readonly records?: readonly RegisterRecord[];
}

/** The kinds of items. */
type ItemType = keyof RegisterItems;

/** Node `a` of the cluster `a`, `b`, `c`, driven step by step. Writes become durable only when the test says so. */
export class ScriptedNode {
  readonly machine: RegisterMachine;
  /** All records written, including those from before a restart. */
  readonly records: RegisterRecord[];
  now = 0;
  #outputs: Decision<RegisterOutput>[] = [];
  #messages: Outgoing<RegisterMessage>[] = [];
  #written = 0;
  #lastId = 0;

  constructor({ records = [{ type: 'admitted' }], ...options }: ScriptOptions = {}) {
    const all = { id: 'a', members: ['a', 'b', 'c'], changes, ...options };
    const state = initialRegisterState(all);
    for (const record of records) replayRegister(state, record);
    this.records = [...records];
    this.machine = new RegisterMachine(all, state);
    this.input({ type: 'wake' });
  }

  /** Processes the inputs in a single turn. */
  input(...inputs: Input<RegisterMessage, RegisterCommand>[]): void {
    for (const input of inputs) this.machine.step(input, this.now);
    for (let effects = this.machine.take(); effects !== NOTHING; effects = this.machine.take()) {
      this.records.push(...effects.writes);
      this.#written += effects.writes.length;
      this.#messages.push(...effects.messages);
      this.#outputs.push(...effects.outputs);
    }
  }

  command(command: RegisterCommand): void {
    this.input({ type: 'command', command });
  }

  /** Submits a change and returns its id. */
  change(key: string, name: string, argument: unknown, once: Once | null = null): number {
    this.command({ type: 'change', id: ++this.#lastId, key, name, argument, once });
    return this.#lastId;
  }

  read(key: string): number {
    this.command({ type: 'read', id: ++this.#lastId, key });
    return this.#lastId;
  }

  delete(key: string): number {
    this.command({ type: 'delete', id: ++this.#lastId, key });
    return this.#lastId;
  }

  /** Delivers a single item from another node. */
  receive<Type extends ItemType>(from: NodeId, type: Type, item: RegisterItems[Type]): void {
    this.input({ type: 'message', from, message: { type, items: [item] } as RegisterMessage });
  }

  /** Marks all writes as durable. */
  stored(): void {
    this.input({ type: 'stored', upTo: this.#written });
  }

  /** Advances the time by `ms`, or to the machine's next wake-up. */
  wake(ms = this.machine.wakeAt - this.now): void {
    this.now += ms;
    this.input({ type: 'wake' });
  }

  /** Returns and clears the sent messages. */
  sent(): Outgoing<RegisterMessage>[] {
    const messages = this.#messages;
    this.#messages = [];
    return messages;
  }

  /** Returns the items of one type that were sent to `to`, and clears all messages of that type. */
  items<Type extends ItemType>(type: Type, to: NodeId = 'b'): RegisterItems[Type][] {
    const found: RegisterItems[ItemType][] = [];
    for (const { to: receiver, message } of this.#messages) {
      if (receiver === to && message.type === type && 'items' in message) found.push(...message.items);
    }
    this.#messages = this.#messages.filter(({ message }) => message.type !== type);
    return found as RegisterItems[Type][];
  }

  /** Returns and clears the outputs. */
  takeOutputs(): RegisterOutput[] {
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs.map(({ output }) => output);
  }

  /** The local acceptor's state for a register. */
  register(key: string): Register | undefined {
    return this.machine.state().registers[key];
  }

  /** Completes phase 1 with the local promise and a promise from `b` that reports `accepted`. Returns the proposal. */
  completePrepare(accepted: Partial<RegisterItems['report']> = {}): RegisterItems['accept'] {
    this.stored();
    const [{ key, ballot: prepared }] = this.items('prepare') as [RegisterItems['prepare']];
    this.receive('b', 'report', { key, ballot: prepared, accepted: null, value: null, applied: {}, ...accepted });
    return this.items('accept')[0]!;
  }

  /** Makes the local acceptance durable and delivers the acceptance from `from`. */
  completeAccept({ key, ballot: proposed }: RegisterItems['accept'], from: NodeId = 'b'): void {
    this.stored();
    this.receive(from, 'accepted', { key, ballot: proposed, undecided: false });
  }

  /** Runs a change to completion, with `b` completing the quorum. */
  completeChange(key: string, name: string, argument: unknown): void {
    this.change(key, name, argument);
    const [proposal] = this.items('accept');
    this.completeAccept(proposal ?? this.completePrepare());
  }
}
