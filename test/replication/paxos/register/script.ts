import { NOTHING, type Decision, type Input, type NodeId, type Outgoing } from '../../../../src/entries/core.js';
import {
  initialRegisterState,
  RegisterMachine,
  replayRegister,
  type Ballot,
  type Once,
  type Register,
  type RegisterCommand,
  type RegisterItems,
  type RegisterMessage,
  type RegisterOptions,
  type RegisterOutput,
  type RegisterRecord,
} from '../../../../src/entries/paxos/core.js';

/** What the tests change registers by. */
export const changes = {
  add: (sum: number | null, by: number): number => (sum ?? 0) + by,
  set: (_: unknown, value: unknown): unknown => value,
  /** From one value to another; rejected where there is a third. */
  swap(value: unknown, [from, to]: readonly [unknown, unknown]): unknown {
    if (value !== from) throw new Error(`it is ${String(value)}`);
    return to;
  },
};

/** A ballot, short. */
export function ballot(round: number, proposer: NodeId): Ballot {
  return { round, proposer };
}

/** How a scripted node begins. */
export interface ScriptOptions extends Partial<RegisterOptions> {
  /** What its disk holds. @defaultValue that it takes part */
  readonly records?: readonly RegisterRecord[];
}

/** The kinds of items. */
type ItemType = keyof RegisterItems;

/** Node `a` of `a`, `b` and `c`, told what happens step by step. Its disk is as slow as the test lets it be. */
export class ScriptedNode {
  readonly machine: RegisterMachine;
  /** Everything that it has written, in this run and before. */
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

  /** Takes inputs in, all in one turn. */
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

  /** Asks for a change, and returns its id. */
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

  /** One item comes from another node. */
  receive<Type extends ItemType>(from: NodeId, type: Type, item: RegisterItems[Type]): void {
    this.input({ type: 'message', from, message: { type, items: [item] } as RegisterMessage });
  }

  /** All that was written is durable. */
  stored(): void {
    this.input({ type: 'stored', upTo: this.#written });
  }

  /** Time passes until the machine wants to be woken, or by so much. */
  wake(ms = this.machine.wakeAt - this.now): void {
    this.now += ms;
    this.input({ type: 'wake' });
  }

  /** All messages since they were last asked for. */
  sent(): Outgoing<RegisterMessage>[] {
    const messages = this.#messages;
    this.#messages = [];
    return messages;
  }

  /** The items of one kind that were sent to `b` since that kind was last asked for. */
  items<Type extends ItemType>(type: Type, to: NodeId = 'b'): RegisterItems[Type][] {
    const found: RegisterItems[ItemType][] = [];
    for (const { to: receiver, message } of this.#messages) {
      if (receiver === to && message.type === type && 'items' in message) found.push(...message.items);
    }
    this.#messages = this.#messages.filter(({ message }) => message.type !== type);
    return found as RegisterItems[Type][];
  }

  /** What it told its host since it was last asked. */
  told(): RegisterOutput[] {
    const outputs = this.#outputs;
    this.#outputs = [];
    return outputs.map(({ output }) => output);
  }

  /** What its acceptor has of a register. */
  register(key: string): Register | undefined {
    return this.machine.state().registers[key];
  }

  /** Has its own promise durable, and gets that of `b`, which has accepted nothing or this; returns the proposal. */
  promised(accepted: Partial<RegisterItems['report']> = {}): RegisterItems['accept'] {
    this.stored();
    const [{ key, ballot: asked }] = this.items('prepare') as [RegisterItems['prepare']];
    this.receive('b', 'report', { key, ballot: asked, accepted: null, value: null, applied: {}, ...accepted });
    return this.items('accept')[0]!;
  }

  /** Accepts durably what was proposed, and so does `b`. */
  accepted({ key, ballot: proposed }: RegisterItems['accept'], from: NodeId = 'b'): void {
    this.stored();
    this.receive(from, 'accepted', { key, ballot: proposed, undecided: false });
  }

  /** Makes a change from beginning to end, with the help of `b`. */
  changed(key: string, name: string, argument: unknown): void {
    this.change(key, name, argument);
    const [proposal] = this.items('accept');
    this.accepted(proposal ?? this.promised());
  }
}
