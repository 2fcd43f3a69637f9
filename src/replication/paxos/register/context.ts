import type { Decision, Outgoing } from '../../../base/core/machine.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { ballotAbove, type Ballot } from '../ballot.js';
import type { RegisterOutput } from './commands.js';
import type { KeyOrder } from './key-order.js';
import type { ItemsMessage, ItemType, RegisterItems, RegisterMessage } from './messages.js';
import type { ResolvedRegisterOptions } from './options.js';
import { replayRegister, type RegisterRecord, type RegisterState, type UnstoredTurn } from './state.js';
import { sizeOf } from './value.js';

/** Items of one kind for one node, which leave together. */
interface Bundle {
  readonly to: NodeId;
  readonly type: ItemType;
  readonly items: RegisterItems[ItemType][];
  bytes: number;
}

/** An item that this node sends itself. */
export interface OwnItem {
  readonly type: ItemType;
  readonly item: RegisterItems[ItemType];
}

/** What the inputs since the last take have led to. */
export interface Turn {
  writes: RegisterRecord[];
  outputs: Decision<RegisterOutput>[];
  messages: Outgoing<RegisterMessage>[];
  /** The last one for a node and of a kind is the one that is being filled. */
  bundles: Bundle[];
  /** Questions to this node's own acceptor. */
  ownQuestions: OwnItem[];
  /** The keys of registers whose next round may begin. */
  ready: string[];
  /** What was written. */
  unstored: UnstoredTurn | null;
}

/** What the rules of a {@link RegisterMachine} work on. */
export interface Context {
  readonly options: ResolvedRegisterOptions;
  readonly state: RegisterState;
  turn: Turn;
  now: number;
  /** While another member is told all registers. */
  order: KeyOrder | null;
}

/** A turn in which nothing has happened. */
export function newTurn(): Turn {
  return { writes: [], outputs: [], messages: [], bundles: [], ownQuestions: [], ready: [], unstored: null };
}

/** Writes a record, and does what it says. */
export function write(registers: Context, record: RegisterRecord): void {
  const { state, turn } = registers;
  replayRegister(state, record);
  turn.writes.push(record);
  state.writeCount++;
  if (turn.unstored === null) state.unstored.push((turn.unstored = { write: 0, end: writtenBytes(state) }));
  turn.unstored.write = state.writeCount;
  turn.unstored.end += bytesOf(record);
  if (record.type !== 'promised' && record.type !== 'accepted') return;
  if (state.registers[record.key]!.value === null) collectLater(registers);
  if (registers.order !== null) keepOrder(registers, registers.order, record.key);
}

function keepOrder(registers: Context, order: KeyOrder, key: string): void {
  if (order.isUnused(registers.options.changeTimeoutMs, registers.now)) registers.order = null;
  else order.add(key);
}

/** Writes are durable up to this one. */
export function noteStored({ state }: Context, upTo: number): void {
  state.stored = upTo;
  while (state.unstored.length > 0 && state.unstored[0]!.write <= upTo) state.storedBytes = state.unstored.shift()!.end;
}

function writtenBytes({ storedBytes, unstored }: RegisterState): number {
  return unstored.at(-1)?.end ?? storedBytes;
}

/**
 * Whether too much waits for the disk to take more. The others go on without this node, and nothing else bounds what they
 * send it; what it does not take counts as lost, and is asked again.
 */
export function isBehind({ state, options }: Context): boolean {
  return writtenBytes(state) - state.storedBytes >= options.maxUnstoredBytes;
}

/** There is a register without a value: after a while it is to be forgotten, if it is still there. */
export function collectLater({ state, options, now }: Context): void {
  if (state.timers.collect < Infinity) return;
  state.timers.collect = now + options.collectEveryMs * (1 + nextRandom(state.random));
}

/** Tells the host something. */
export function output({ turn }: Context, message: RegisterOutput): void {
  turn.outputs.push({ output: message, after: 0 });
}

const ANSWERS: Readonly<Partial<Record<ItemType, true>>> = { report: true, accepted: true, refused: true };

/** Whether items of that kind are answers: to a ballot of whoever gets them. Else they are about one of the sender. */
export function isAnswer(type: ItemType): boolean {
  return ANSWERS[type] === true;
}

/** What an item takes in a message, or a record in a journal, besides what was accepted. */
const ITEM_BYTES = 512;

/** About what an item takes in a message, or a record in a journal. */
export function bytesOf(item: RegisterItems[ItemType] | RegisterRecord): number {
  return ITEM_BYTES + ('value' in item ? sizeOf(item.value) + sizeOf(item.applied) : 0);
}

/** What a message to any member may carry. */
export function smallestLimit({ state }: Context): number {
  return Math.min(...Object.values(state.limits ?? {}));
}

/**
 * Sends an item, together with all others of its kind that this turn has for that node. What an acceptor answers leaves once
 * all is durable that was written so far, also where the proposer is on the same node.
 */
export function send<Type extends ItemType>(
  { options, state, turn }: Context,
  to: NodeId,
  type: Type,
  item: RegisterItems[Type],
  bytes = bytesOf(item),
): void {
  if (to === options.id) {
    if (isAnswer(type)) state.ownAnswers.push({ after: state.writeCount, type, item });
    else turn.ownQuestions.push({ type, item });
    return;
  }
  let bundle = turn.bundles.findLast((one) => one.to === to && one.type === type);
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

/** All messages of the turn. Questions wait until their ballots are reserved, answers until what they say is durable. */
export function takeMessages({ state, turn }: Context): Outgoing<RegisterMessage>[] {
  const messages = turn.messages;
  for (const { to, type, items } of turn.bundles) {
    const after = isAnswer(type) ? state.writeCount : state.reservedWrite;
    messages.push({ to, message: { type, items } as ItemsMessage, after });
  }
  return messages;
}

/** How many rounds are reserved at once: one write in a million ballots, and room for a billion restarts. */
const RESERVED_ROUNDS = 1_000_000;

/**
 * A ballot of this node that is above all it has used or seen, also before it was restarted; `null` when there is none. Its
 * messages wait until it is durable that such a ballot may have been used.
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
