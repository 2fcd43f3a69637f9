/** The state of a CASPaxos node, and the journal records from which it is rebuilt after a restart. */
import { assertInvariant } from '../../core/invariant.ts';
import type { NodeId } from '../../core/node-id.ts';
import { seedRandom, type RandomState } from '../../core/random.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { contentOf, NOTHING_ACCEPTED, type Accepted, type ItemType, type RegisterItems } from './messages.ts';
import { resolveRegisterOptions, type RegisterOptions } from './options.ts';
import type { Recovery } from './recovery.ts';
import type { FastPath, Round } from './round.ts';
import { getOwn } from './value.ts';

/** What an acceptor knows about one register. @group Machine */
export interface Register extends Accepted {
  /** The highest ballot that the acceptor promised. It accepts no lower ballot. */
  readonly promised: Ballot;
}

/** A journal record. It must be durable before the node sends any message that depends on it. @group Machine */
export type RegisterRecord =
  /** Phase 1: this ballot was promised. */
  | { readonly type: 'promised'; readonly key: string; readonly ballot: Ballot }
  /** Phase 2: a value was accepted, and the ballot `next` promised. */
  | ({ readonly type: 'accepted'; readonly key: string; readonly next: Ballot | null } & Accepted)
  /** A register was forgotten. `accepted` is its last accepted ballot, and `floor` its promised ballot. */
  | {
      readonly type: 'collected';
      readonly key: string;
      readonly accepted: Ballot | null;
      readonly floor: Ballot;
    }
  /** This ballot was promised for all registers, including those that do not exist yet. */
  | { readonly type: 'fence'; readonly ballot: Ballot }
  /** This proposer may have used ballots up to this one. */
  | { readonly type: 'reserved'; readonly ballot: Ballot }
  /** This node has recovered the other nodes' data, and takes part in the protocol. */
  | { readonly type: 'admitted' };

/** An answer of this node's acceptor to its own proposer. */
export interface OwnAnswer {
  readonly type: ItemType;
  readonly item: RegisterItems[ItemType];
  /** The write that must be durable first. */
  readonly after: number;
}

/** The writes of one turn (a batch of inputs) that are not durable yet. */
export interface UnstoredTurn {
  /** The number of the turn's last write. */
  write: number;
  /**
   * The approximate bytes written since the node started, up to and including `write`. With a running total, one
   * subtraction gives the pending bytes of any number of turns.
   */
  end: number;
}

/** The state of a {@link RegisterMachine}. Plain data. @group Machine */
export interface RegisterState {
  /**
   * The registers by key. Look keys up as own properties: a key may have the name of a property of `Object.prototype`.
   */
  registers: Record<string, Register>;
  /** The number of registers, stored because counting them is slow. */
  registerCount: number;
  /** The promise for registers that do not exist. It covers the promises of all forgotten registers. */
  floor: Ballot | null;
  /** The highest ballot that this node has used or seen, for any register. */
  highest: Ballot | null;
  /** The highest ballot that this node has reserved for its own use. After a restart it uses only higher ballots. */
  reserved: Ballot | null;
  /** The number of the write that stores `reserved`. */
  reservedWrite: number;
  /** Whether this node takes part in the protocol. A node with an empty journal must first recover from the others. */
  admitted: boolean;
  /** The progress of fetching registers from the other nodes, before this node takes part. */
  recovery: Recovery | null;
  /** The rounds that this node is running as a proposer, by the key of the register. */
  rounds: Record<string, Round>;
  /** The registers whose next phase 1 was done together with the last phase 2, by key. */
  fastPaths: Record<string, FastPath>;
  /** How many changes and reads are in progress. */
  pending: number;
  /** The maximum bytes in one message, by receiving member, where the host has set a limit. */
  limits?: Record<NodeId, number>;
  /** @internal How many more proposals with a `patch` each member may be sent. The member's replies reset the count. */
  patchCredit?: Record<NodeId, number>;
  /**
   * @internal The deleted registers that are kept to detect retries: the ballot of each, and when it may be forgotten.
   */
  retained?: Record<string, { readonly accepted: Ballot; readonly until: number }>;
  /** @internal For each contended register, the proposer with the oldest changes, and how long to pause for it. */
  contenders?: Record<string, { readonly id: NodeId; readonly since: number; readonly until: number }>;
  /** This node's answers to its own requests. Each waits for a write; they are in the order of those writes. */
  ownAnswers: OwnAnswer[];
  writeCount: number;
  /** The number of the last durable write. */
  stored: number;
  /** The approximate size of all durable writes since the node started, in bytes. */
  storedBytes: number;
  /** The writes that are not durable yet, grouped by the turn that issued them. */
  unstored: UnstoredTurn[];
  random: RandomState;
  /** Deadlines by name; `Infinity` for a timer that is not set. Each refused round adds a timer `retry KEY`. */
  timers: Record<string, number> & { start: number; repeat: number; recover: number; collect: number };
}

/**
 * The state of a node with an empty journal. Replay the journal's records into it with {@link replayRegister}.
 *
 * @group Machine
 */
export function initialRegisterState(options: RegisterOptions): RegisterState {
  const { seed, id, members } = resolveRegisterOptions(options);
  return {
    registers: {},
    registerCount: 0,
    floor: null,
    highest: null,
    reserved: null,
    reservedWrite: 0,
    admitted: false,
    recovery: null,
    rounds: {},
    fastPaths: {},
    pending: 0,
    limits: {},
    ownAnswers: [],
    writeCount: 0,
    stored: 0,
    storedBytes: 0,
    unstored: [],
    random: seedRandom(seed, members.indexOf(id)),
    timers: { start: -Infinity, repeat: Infinity, recover: Infinity, collect: Infinity },
  };
}

/** The ballot promised for a register; `floor` if the register does not exist. */
export function promisedFor(state: RegisterState, key: string): Ballot | null {
  return getOwn(state.registers, key)?.promised ?? state.floor;
}

/**
 * Asserts that a new record keeps the acceptor's promise and vote. A recovering node is exempt, because it copies the
 * other members' old votes.
 */
export function assertKeepsPromises(state: RegisterState, record: RegisterRecord): void {
  if (!state.admitted || !('key' in record)) return;
  const register = getOwn(state.registers, record.key);
  const promised = register?.promised ?? state.floor;
  if (record.type === 'accepted') {
    assertInvariant(compareBallots(record.accepted, promised) >= 0, 'no vote below the promised ballot');
    assertInvariant(compareBallots(record.accepted, register?.accepted ?? null) !== 0, 'one vote per ballot');
    return;
  }
  const ballot = record.type === 'promised' ? record.ballot : record.floor;
  assertInvariant(compareBallots(ballot, promised) >= 0, 'the promised ballot never falls');
  assertInvariant(record.type === 'promised' || register?.value === null, 'only empty registers are collected');
}

/** The higher of two ballots. */
function higher<T extends Ballot | null>(a: Ballot | null, b: T): T {
  return compareBallots(a, b) > 0 ? (a as T) : b;
}

/**
 * Replays one journal record into the state. A record that is older than the state changes nothing, so a checkpoint may
 * be newer than the records that follow it.
 *
 * @group Machine
 */
export function replayRegister(state: RegisterState, record: RegisterRecord): void {
  switch (record.type) {
    case 'promised':
      return promise(state, record.key, record.ballot);
    case 'accepted':
      return accept(state, record);
    case 'collected':
      return collect(state, record);
    case 'fence':
      state.floor = higher(state.floor, record.ballot);
      for (const key of Object.keys(state.registers)) promise(state, key, record.ballot);
      return;
    case 'reserved':
      state.reserved = record.ballot;
      return observe(state, record.ballot); // never reuse a ballot that may have been used before a restart
    case 'admitted':
      state.admitted = true;
  }
}

function promise(state: RegisterState, key: string, ballot: Ballot): void {
  const register = getOwn(state.registers, key);
  if (register === undefined) state.registerCount++;
  const promised = higher(register?.promised ?? null, ballot);
  const found = register ?? NOTHING_ACCEPTED;
  state.registers[key] = { promised, accepted: found.accepted, ...contentOf(found) };
}

function accept(state: RegisterState, record: RegisterRecord & { type: 'accepted' }): void {
  const { key, accepted, next } = record;
  const register = getOwn(state.registers, key);
  if (register !== undefined && compareBallots(register.accepted, accepted) >= 0) return;
  if (register === undefined) state.registerCount++;
  const promised = higher(next, higher(register?.promised ?? null, accepted!)); // accepting implies a promise
  state.registers[key] = { promised, accepted, ...contentOf(record) };
}

function collect(state: RegisterState, { key, accepted, floor }: RegisterRecord & { type: 'collected' }): void {
  state.floor = higher(state.floor, floor);
  const register = getOwn(state.registers, key);
  if (register === undefined || compareBallots(register.accepted, accepted) !== 0) return;
  delete state.registers[key];
  state.registerCount--;
}

/**
 * Yields the records that rebuild the current state, for a checkpoint. Each record fits into a message.
 *
 * @group Machine
 */
export function* recordsOf(state: RegisterState): Generator<RegisterRecord> {
  if (state.floor !== null) yield { type: 'fence', ballot: state.floor };
  if (state.admitted) yield { type: 'admitted' };
  if (state.reserved !== null) yield { type: 'reserved', ballot: state.reserved };
  for (const key of Object.keys(state.registers)) {
    const register = getOwn(state.registers, key); // may have been removed while the checkpoint is written
    if (register === undefined) continue;
    const { promised, accepted } = register;
    if (accepted === null) yield { type: 'promised', key, ballot: promised };
    else yield { type: 'accepted', key, accepted, ...contentOf(register), next: promised };
  }
}

/** Records a ballot, so that this node's next ballot is higher. */
export function observe(state: RegisterState, ballot: Ballot): void {
  state.highest = higher(state.highest, ballot);
}
