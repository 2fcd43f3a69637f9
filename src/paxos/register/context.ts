/**
 * The context and the basic operations that all parts of the CASPaxos machine share: writing records, sending, and
 * picking ballots. An item is one request or reply about one register, and a message carries many items.
 */
import { sizeOf } from '../../core/codec/plain-size.ts';
import type { Decision, Outgoing } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { ballotAbove, type Ballot } from '../ballot.ts';
import type { RegisterOutput } from './commands.ts';
import type { KeyOrder } from './key-order.ts';
import type { ItemsMessage, ItemType, RegisterItems, RegisterMessage, Registers } from './messages.ts';
import type { ResolvedRegisterOptions } from './options.ts';
import {
  assertKeepsPromises,
  replayRegister,
  type RegisterRecord,
  type RegisterState,
  type UnstoredTurn,
} from './state.ts';

/** Items of one type for one receiver, sent as one message. */
interface Bundle {
  readonly to: NodeId;
  readonly type: ItemType;
  readonly items: RegisterItems[ItemType][];
  bytes: number;
}

/** An item that this node sends to itself. */
export interface LoopbackItem {
  readonly type: ItemType;
  readonly item: RegisterItems[ItemType];
}

/**
 * The effects and deferred work that accumulate during a turn. A turn is the batch of inputs that the machine processes
 * between two calls of its `take` method.
 */
export interface TurnState {
  writes: RegisterRecord[];
  outputs: Decision<RegisterOutput>[];
  messages: Outgoing<RegisterMessage>[];
  /** The outgoing items, batched into messages by receiver and type. */
  bundles: Bundle[];
  /** Requests to this node's own acceptor. */
  loopbackRequests: LoopbackItem[];
  /** The keys of registers whose next round may begin. */
  ready: string[];
  /**
   * The record in `state.unstored` that tracks this turn's writes until they are durable; `null` before the first
   * write.
   */
  unstored: UnstoredTurn | null;
}

/** The context that is passed to every rule of a {@link RegisterMachine}. */
export interface Context {
  readonly options: ResolvedRegisterOptions;
  readonly state: RegisterState;
  turn: TurnState;
  now: number;
  /** The sorted keys, cached while this node sends its registers to a recovering member. */
  keyOrder: KeyOrder | null;
}

/** Creates the initial {@link TurnState}, with no effects and no pending work. */
export function newTurn(): TurnState {
  return { writes: [], outputs: [], messages: [], bundles: [], loopbackRequests: [], ready: [], unstored: null };
}

/** Applies a record to the state, and queues the record for the journal. */
export function write(context: Context, record: RegisterRecord): void {
  const { state, turn } = context;
  assertKeepsPromises(state, record);
  replayRegister(state, record);
  turn.writes.push(record);
  state.writeCount++;
  if (turn.unstored === null) state.unstored.push((turn.unstored = { write: 0, end: writtenBytes(state) }));
  turn.unstored.write = state.writeCount;
  turn.unstored.end += bytesOf(record);
  if (record.type !== 'promised' && record.type !== 'accepted') return;
  if (state.registers[record.key]!.value === null) scheduleCollection(context);
  if (context.keyOrder !== null) updateKeyOrder(context, context.keyOrder, record.key);
}

function updateKeyOrder(context: Context, order: KeyOrder, key: string): void {
  if (order.isUnused(context.options.changeTimeoutMs, context.now)) context.keyOrder = null;
  else order.add(key);
}

/** Records that all writes up to number `upTo` are durable. */
export function handleStored({ state }: Context, upTo: number): void {
  state.stored = upTo;
  while (state.unstored.length > 0 && state.unstored[0]!.write <= upTo) state.storedBytes = state.unstored.shift()!.end;
}

function writtenBytes({ storedBytes, unstored }: RegisterState): number {
  return unstored.at(-1)?.end ?? storedBytes;
}

/**
 * Whether the pending writes have reached `maxUnstoredBytes`. A quorum can proceed without this node, so nothing else
 * limits its backlog. Messages that the node ignores for this reason count as lost, and are retried.
 */
export function isDiskBehind({ state, options }: Context): boolean {
  return writtenBytes(state) - state.storedBytes >= options.maxUnstoredBytes;
}

/** Schedules garbage collection of the registers without a value, unless it is already scheduled. */
export function scheduleCollection({ state, options, now }: Context): void {
  if (state.timers.collect < Infinity) return;
  state.timers.collect = now + options.collectEveryMs * (1 + nextRandom(state.random));
}

/** Emits an output to the host without waiting for pending writes. */
export function output({ turn }: Context, message: RegisterOutput): void {
  turn.outputs.push({ output: message, after: 0 });
}

const REPLY_TYPES: Readonly<Partial<Record<ItemType, true>>> = { report: true, accepted: true, refused: true };

/** Whether items of this type are replies. A reply carries the receiver's ballot, and a request the sender's. */
export function isReply(type: ItemType): boolean {
  return REPLY_TYPES[type] === true;
}

/** The estimated size of a message item or journal record, excluding `value` and `applied`. */
const ITEM_BYTES = 512;

/** The part of `ITEM_BYTES` that is left for the key, after the field names and two ballots of the largest size. */
const KEY_BYTES = 128;

/** The estimated size of a message item or journal record, in bytes. */
export function bytesOf(item: RegisterItems[ItemType] | Registers['registers'][number] | RegisterRecord): number {
  const extraKeyBytes = 'key' in item ? Math.max(0, sizeOf(item.key) - KEY_BYTES) : 0;
  if (!('value' in item)) return ITEM_BYTES + extraKeyBytes;
  // Start at depth -2, so that the list and the reply object do not count towards the nesting limit of the values.
  const replyBytes = item.replies === undefined ? 0 : sizeOf(item.replies, -2);
  return ITEM_BYTES + extraKeyBytes + sizeOf(item.value) + sizeOf(item.applied) + replyBytes;
}

/** The smallest message size limit among the members; `Infinity` if no limit is known. */
export function smallestLimit({ state }: Context): number {
  return Math.min(...Object.values(state.limits ?? {}));
}

/**
 * How many of this node's replies to itself may wait for the disk, beyond one per pending operation. Further replies
 * count as lost, and their requests are resent.
 */
const MAX_SPARE_REPLIES = 65_536;

/**
 * Sends an item, batched with this turn's other items of the same type and receiver. An acceptor's reply waits until
 * all earlier writes are durable, even if the proposer is on the same node.
 */
export function send<Type extends ItemType>(
  { options, state, turn }: Context,
  to: NodeId,
  type: Type,
  item: RegisterItems[Type],
  bytes = bytesOf(item),
): void {
  if (to === options.id) {
    if (!isReply(type)) turn.loopbackRequests.push({ type, item });
    else if (state.ownAnswers.length < state.pending + MAX_SPARE_REPLIES)
      state.ownAnswers.push({ after: state.writeCount, type, item });
    return;
  }
  let bundle = turn.bundles.findLast((other) => other.to === to && other.type === type);
  if (
    bundle === undefined ||
    bundle.bytes + bytes > Math.min(options.maxMessageBytes, state.limits?.[to] ?? Infinity)
  ) {
    bundle = { to, type, items: [], bytes: 0 };
    turn.bundles.push(bundle);
  }
  bundle.items.push(item);
  bundle.bytes += bytes;
}

/**
 * Returns all messages of the turn. Requests wait until the reservation of their ballots is durable. Replies wait until
 * all writes so far are durable.
 */
export function takeMessages({ state, turn }: Context): Outgoing<RegisterMessage>[] {
  const messages = turn.messages;
  for (const { to, type, items } of turn.bundles) {
    const after = isReply(type) ? state.writeCount : state.reservedWrite;
    messages.push({ to, message: { type, items } as ItemsMessage, after });
  }
  return messages;
}

/**
 * A ballot must never be reused after a restart, so round numbers are reserved in the journal in blocks of this size.
 * That costs one write per million ballots, and leaves enough numbers for a billion restarts.
 */
const RESERVED_ROUNDS = 1_000_000;

/**
 * Returns a ballot above all ballots that this node has seen since it started or has ever used; `null` if no ballot is
 * left. Requests with this ballot wait until its reservation is durable, so that a restart cannot reuse the ballot.
 */
export function newBallot({ options, state, turn }: Context): Ballot | null {
  const ballot = ballotAbove(options.id, state.highest);
  if (ballot === null) return null;
  state.highest = ballot;
  if (state.reserved === null || ballot.round > state.reserved.round) {
    const round = Math.min(ballot.round + RESERVED_ROUNDS, Number.MAX_SAFE_INTEGER);
    state.reserved = { round, proposer: options.id };
    turn.writes.push({ type: 'reserved', ballot: state.reserved });
    state.reservedWrite = ++state.writeCount;
  }
  return ballot;
}
