import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { NOTHING, type Input } from '../../../../src/entries/core.ts';
import {
  initialRegisterState,
  parseRegisterMessage,
  RegisterMachine,
  replayRegister,
  type Register,
  type RegisterCommand,
  type RegisterMessage,
} from '../../../../src/entries/paxos/core.ts';
import { compareBallots } from '../../../../src/paxos/ballot.ts';
import { decodeRecord, encodeRecords } from '../../../../src/paxos/register/journal.ts';
import type { Random } from '../random.ts';
import { registerMessage, registerRecord } from '../register-messages.ts';
import { tryDecode, ensure, ensureSame, type Target } from '../target.ts';
import { mutateValue } from '../values.ts';

const codec = messagePackCodec();

/** Fuzzes the register message parser with values of any shape. */
export const registerMessageValue: Target = {
  name: 'register-message',
  valid: (random) => codec.encode(registerMessage(random)),
  generate: (random) => codec.encode(mutateValue(random, registerMessage(random))),
  check(input) {
    const result = tryDecode(() => codec.decode(input));
    const message = result && parseRegisterMessage(result.value);
    if (message === undefined) return 'rejected';
    ensureSame('parsed, parsed', message, parseRegisterMessage(message));
    ensureSame('parsed, encoded, parsed', message, parseRegisterMessage(codec.decode(codec.encode(message))));
    return 'accepted';
  },
};

/** Fuzzes the journal records of a register node. */
export const registerRecordBytes: Target = {
  name: 'register-record',
  valid: (random) => codec.encode(registerRecord(random)),
  generate: (random) => codec.encode(mutateValue(random, registerRecord(random))),
  check(input) {
    const result = tryDecode(() => decodeRecord(input));
    if (result === undefined) return 'rejected';
    const [again] = encodeRecords('registers', [result.value]);
    ensureSame('decoded, encoded, decoded', result.value, decodeRecord(again!.data));
    return 'accepted';
  },
};

const MAX_REGISTERS = 4;
const MEMBERS = ['a', 'b', 'c'];
const OPTIONS = {
  id: 'a',
  members: MEMBERS,
  changes: { add: (sum: unknown, by: number): number => Number(sum) + by },
  maxRegisters: MAX_REGISTERS,
};

/**
 * Fuzzes a register node with forged messages. Each step is `[from, message]`, a delay in milliseconds, or the key of a
 * register to change. The first element says whether the node starts without a journal.
 */
export const registerMachine: Target = {
  name: 'register-machine',
  valid: (random) => codec.encode(script(random)),
  generate: (random) => codec.encode(mutateValue(random, script(random))),
  check(input) {
    const result = tryDecode(() => codec.decode(input));
    if (result === undefined || !Array.isArray(result.value)) return 'rejected';
    const [isBlank, ...steps] = result.value as readonly unknown[];
    const run = new ForgedRun(isBlank === true);
    let accepted = 0;
    for (const step of steps) if (run.step(step)) accepted++;
    return accepted > 0 ? 'accepted' : 'rejected';
  },
};

function script(random: Random): unknown[] {
  const small = (): number => (random.oneIn(12) ? random.count() : random.below(6));
  const steps = random.list(12, () => {
    if (random.oneIn(5)) return random.below(300);
    if (random.oneIn(5)) return random.pick(['k', 'l', 'm', 'n', 'o']);
    return [random.oneIn(8) ? random.name() : random.pick(['b', 'c']), registerMessage(random, small)];
  });
  return [random.oneIn(3), ...steps];
}

/** Drives a node whose disk responds instantly. */
class ForgedRun {
  readonly #machine: RegisterMachine;
  #now = 0;
  #written = 0;
  #changeCount = 0;

  constructor(isBlank: boolean) {
    const state = initialRegisterState(OPTIONS);
    if (!isBlank) replayRegister(state, { type: 'admitted' });
    this.#machine = new RegisterMachine(OPTIONS, state);
    this.#input({ type: 'wake' });
  }

  /** Runs one step, and returns whether it was a valid message. */
  step(step: unknown): boolean {
    if (typeof step === 'number') {
      this.#now += Math.min(Math.abs(step), 1000);
      if (this.#machine.wakeAt <= this.#now) this.#input({ type: 'wake' });
      return false;
    }
    if (typeof step === 'string') {
      const id = ++this.#changeCount;
      const key = step.slice(0, 1) || 'k';
      this.#input({ type: 'command', command: { type: 'change', id, key, name: 'add', argument: 1, once: null } });
      return false;
    }
    const [from, value] = Array.isArray(step) ? (step as unknown[]) : [];
    const message = parseRegisterMessage(value);
    if (typeof from !== 'string' || message === undefined) return false;
    this.#input({ type: 'message', from, message });
    return true;
  }

  #input(input: Input<RegisterMessage, RegisterCommand>): void {
    const { registers } = this.#machine.state();
    const before = { ...registers };
    this.#machine.step(input, this.#now);
    for (let turns = 0; ; turns++) {
      ensure(turns < 1000, 'it does not come to rest');
      const effects = this.#machine.take();
      if (effects === NOTHING) break;
      this.#written += effects.writes.length;
      if (effects.writes.length > 0) this.#machine.step({ type: 'stored', upTo: this.#written }, this.#now);
    }
    this.#ensureState(before);
  }

  #ensureState(before: Readonly<Record<string, Register>>): void {
    const { registers, registerCount, pending, floor } = this.#machine.state();
    const keys = Object.keys(registers);
    ensure(keys.length === registerCount, `${registerCount} registers are counted, of ${keys.length}`);
    ensure(registerCount <= MEMBERS.length * MAX_REGISTERS, `there are ${registerCount} registers`);
    ensure(pending >= 0 && pending <= this.#changeCount + registerCount, `${pending} changes are pending`);
    for (const key of keys) {
      const { promised, accepted } = registers[key]!;
      ensure(compareBallots(accepted, promised) <= 0, `${key} has accepted more than it promised`);
      ensure(compareBallots(before[key]?.promised ?? null, promised) <= 0, `${key} broke its promise`);
    }
    for (const key of Object.keys(before)) {
      const promised = registers[key]?.promised ?? floor;
      ensure(compareBallots(before[key]!.promised, promised) <= 0, `${key} was forgotten with its promise`);
    }
  }
}
