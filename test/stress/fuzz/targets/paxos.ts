import { messagePackCodec } from '../../../../src/entries/codec.ts';
import { NOTHING, type Input } from '../../../../src/entries/core.ts';
import {
  createFastPaxos,
  initialPaxosState,
  parseFastPaxosMessage,
  parsePaxosMessage,
  replayPaxos,
  type PaxosCommand,
  type PaxosMachine,
  type PaxosMessage,
  type PaxosRecord,
} from '../../../../src/entries/paxos/core.ts';
import { compareBallots } from '../../../../src/paxos/ballot.ts';
import { decodeRecord, encodeRecord } from '../../../../src/paxos/single-decree/record-codec.ts';
import { anyBallot } from '../multi-paxos-messages.ts';
import type { Random } from '../random.ts';
import { tryDecode, ensure, ensureSame, isWellFormed, type Target } from '../target.ts';
import { mutateValue } from '../values.ts';

const codec = messagePackCodec();

/** Fuzzes the single-decree Paxos message parser with values of any shape. */
export const paxosMessage: Target = {
  name: 'paxos-message',
  valid: (random) => codec.encode(anyMessage(random)),
  generate: (random) => codec.encode(mutateValue(random, anyMessage(random))),
  check(input) {
    const result = tryDecode(() => codec.decode(input));
    const message = result && parsePaxosMessage(result.value);
    if (message === undefined) return 'rejected';
    ensureSame('parsed, parsed', message, parsePaxosMessage(message));
    ensureSame('parsed for Fast Paxos', message, parseFastPaxosMessage(message));
    return 'accepted';
  },
};

/** Fuzzes single-decree Paxos journal records. */
export const paxosRecord: Target = {
  name: 'paxos-record',
  valid: (random) => encodeRecord('paxos', anyRecord(random)).data,
  check(input) {
    const result = tryDecode(() => decodeRecord({ group: 'paxos', index: 0, data: input }));
    if (result === undefined) return 'rejected';
    if (!isWellFormed(result.value)) return 'accepted';
    ensureSame('decoded, encoded, decoded', result.value, decodeRecord(encodeRecord('paxos', result.value)));
    return 'accepted';
  },
};

/**
 * Fuzzes one node of a three-node cluster with forged messages. Each step is `[from, message]` or a delay in
 * milliseconds.
 */
export const paxosMachine: Target = {
  name: 'paxos-machine',
  valid: (random) => codec.encode(script(random)),
  generate: (random) => codec.encode(mutateValue(random, script(random))),
  check(input) {
    const result = tryDecode(() => codec.decode(input));
    if (result === undefined || !Array.isArray(result.value)) return 'rejected';
    const run = new ForgedRun();
    let taken = 0;
    for (const step of result.value as readonly unknown[]) if (run.step(step)) taken++;
    return taken > 0 ? 'accepted' : 'rejected';
  },
};

function script(random: Random): unknown[] {
  const small = (): number => (random.oneIn(12) ? random.count() : random.below(4));
  const sender = (): string => (random.oneIn(4) ? random.name() : random.pick(['a', 'b', 'c']));
  return random.list(12, () => (random.oneIn(3) ? random.below(300) : [sender(), anyMessage(random, small)]));
}

function anyMessage(random: Random, count?: () => number): PaxosMessage {
  const ballot = anyBallot(random, count);
  const value = random.bytes(random.length(4, 100));
  switch (random.below(8)) {
    case 0:
      return { type: 'prepare', ballot };
    case 1:
      return {
        type: 'promise',
        ballot,
        accepted: random.oneIn(2) ? null : { ballot: anyBallot(random, count), value },
      };
    case 2:
      return { type: 'accept', ballot, value };
    case 3:
      return { type: 'accepted', ballot };
    case 4:
      return { type: 'refused', ballot, promised: anyBallot(random, count) };
    case 5:
      return { type: 'inquiry', identity: random.name() };
    case 6:
      return { type: 'inquiryReply', identity: random.pick(['own', random.name()]), known: random.name() };
    default:
      return { type: 'chosen', value };
  }
}

function anyRecord(random: Random): PaxosRecord {
  const value = random.bytes(random.length(4, 100));
  switch (random.below(5)) {
    case 0:
      return { type: 'promised', ballot: anyBallot(random) };
    case 1:
      return { type: 'accepted', ballot: anyBallot(random), value };
    case 2:
      return { type: 'chosen', value };
    case 3:
      return { type: 'identity', identity: random.name(), admitted: random.oneIn(2) };
    default:
      return { type: 'introduced', member: random.name(), identity: random.name() };
  }
}

/**
 * Drives a node with a pending proposal and an instant disk. It runs Fast Paxos, which includes all rules of classic
 * Paxos.
 */
class ForgedRun {
  readonly #machine: PaxosMachine;
  #now = 0;
  #written = 0;

  constructor() {
    const options = { id: 'a', members: ['a', 'b', 'c'] };
    const state = initialPaxosState(options);
    replayPaxos(state, { type: 'identity', identity: 'own', admitted: true });
    this.#machine = createFastPaxos(options, state);
    this.#input({ type: 'command', command: { type: 'propose', value: Uint8Array.of(1) } });
  }

  /** Runs one step, and returns whether it was a valid message. */
  step(step: unknown): boolean {
    if (typeof step === 'number') {
      this.#now += Math.min(Math.abs(step), 1000);
      if (this.#machine.wakeAt <= this.#now) this.#input({ type: 'wake' });
      return false;
    }
    const [from, value] = Array.isArray(step) ? (step as unknown[]) : [];
    const message = parseFastPaxosMessage(value);
    if (typeof from !== 'string' || message === undefined) return false;
    this.#input({ type: 'message', from, message });
    return true;
  }

  #input(input: Input<PaxosMessage, PaxosCommand>): void {
    const state = this.#machine.state();
    const { chosen, acceptor } = state;
    this.#machine.step(input, this.#now);
    for (let turns = 0; ; turns++) {
      ensure(turns < 100, 'it does not come to rest');
      const effects = this.#machine.take();
      if (effects === NOTHING) break;
      this.#written += effects.writes.length;
      if (effects.writes.length > 0) this.#machine.step({ type: 'stored', upTo: this.#written }, this.#now);
    }
    ensure(chosen === null || state.chosen === chosen, 'what is chosen changed');
    ensure(compareBallots(state.acceptor.promised, acceptor.promised) >= 0, 'it took a promise back');
    ensure(state.toSelf.length === 0, `${state.toSelf.length} messages to itself are left`);
    for (const known of [state.acceptances, state.acquaintances, state.introductions, state.attempt?.promises ?? {}]) {
      ensure(
        Object.keys(known).every((id) => ['a', 'b', 'c'].includes(id)),
        'it remembers strangers',
      );
    }
  }
}
