import type { NodeId } from '../../core/node-id.ts';
import { nextRandom } from '../../core/random.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { bytesOf, isDiskBehind, newBallot, output, write, type Context } from './context.ts';
import { KeyOrder } from './key-order.ts';
import { contentOf, NOTHING_ACCEPTED, type Accepted, type Recover, type Registers } from './messages.ts';
import { observe } from './state.ts';
import { getOwn } from './value.ts';

/*
 * A node that lost its journal has forgotten its promises and votes, but proposers may still count them. Before the
 * node takes part again, every other member must fence off all earlier ballots, and then send its accepted values. Any
 * value chosen with a forgotten vote was also accepted by another member, so the node receives that value. No further
 * value can be chosen with a forgotten vote, because the vote's ballot is fenced off. A new cluster starts in the same
 * way, with no values to send.
 *
 * Every other member must reply, because each may have used a ballot whose only promise was in the lost journal. A
 * member that has also lost its journal cannot report the ballots that it used. But by the time this node learns of
 * that loss, any such ballot that reached a quorum is known to some other member. So the node then restarts recovery
 * and asks all members again.
 */

/** The progress of recovery, in which a node fetches the others' registers before it takes part. */
export interface Recovery {
  /** The others accept nothing below this ballot. */
  readonly ballot: Ballot;
  /** The members that have not sent all their registers yet, each with the key after which to continue. */
  readonly waiting: Record<NodeId, string>;
  /** The other members that were known to have an empty journal too, when this recovery attempt started. */
  readonly blank: readonly NodeId[];
}

/**
 * How many rounds recovery skips above the highest known ballot. Before losing its journal, this node may have used
 * higher rounds in messages that are still in flight. Far fewer rounds than this can be in flight.
 */
const SKIPPED_ROUNDS = 1_000_000;

/** The rate of a slow link: 2 Mbit/s. */
const SLOW_BYTES_PER_MS = 250;

/** Starts or restarts recovery: picks a new ballot, and asks all other members for their first page of registers. */
export function recover(context: Context): void {
  const { state, options } = context;
  observe(state, { round: (state.highest?.round ?? 0) + SKIPPED_ROUNDS, proposer: options.id });
  const ballot = newBallot(context);
  if (ballot === null) return;
  const others = options.members.filter((member) => member !== options.id);
  const waiting = Object.fromEntries(others.map((member) => [member, '']));
  state.recovery = { ballot, waiting, blank: state.recovery?.blank ?? [] };
  if (others.length === 0) admit(context, ballot);
  else requestPages(context);
}

/** Requests the next page from each member that has not sent all its registers, and sets the timer to ask again. */
export function requestPages(context: Context): void {
  const { state } = context;
  for (const member of Object.keys(state.recovery!.waiting)) requestPage(context, member);
  scheduleRetry(context);
}

function scheduleRetry({ state, options, now }: Context): void {
  state.timers.recover = now + options.repeatMs * (1 + nextRandom(state.random));
}

/**
 * Delays the retry timer by the time that a page of this size takes on a slow link. A premature retry would make the
 * sender queue a duplicate page, which delays the following pages.
 */
function postponeRetry({ state: { timers }, now }: Context, { registers }: Registers): void {
  const bytes = registers.reduce((sum, register) => sum + bytesOf(register), 0);
  timers.recover = Math.max(timers.recover, now + bytes / SLOW_BYTES_PER_MS);
}

function requestPage({ state, turn }: Context, to: NodeId): void {
  const { ballot, waiting } = state.recovery!;
  turn.messages.push({ to, message: { type: 'recover', ballot, after: waiting[to]! }, after: state.reservedWrite });
}

/** Fences off all ballots below the request's ballot, and replies with one page of accepted values. */
export function handleRecover(context: Context, from: NodeId, { ballot, after }: Recover): void {
  const { state, turn } = context;
  const { admitted, highest } = state;
  const isFenced = after !== '' || compareBallots(state.floor, ballot) === 0;
  const isHighest = compareBallots(ballot, highest) > 0;
  // Reject the recovery ballot if this node has seen a higher one. A node that is itself still recovering never
  // rejects, because it has not used its ballots for proposals.
  const refusedBy = isFenced || isHighest || !admitted ? null : highest;
  if (refusedBy === null && !isFenced) write(context, { type: 'fence', ballot });
  observe(state, ballot);
  const page = refusedBy === null ? pageAfter(context, from, after) : { registers: [], next: null };
  const message: Registers = { type: 'registers', ballot, after, refusedBy, admitted, ...page };
  turn.messages.push({ to: from, message, after: state.writeCount });
}

/** The page that starts after the key `after`: as many registers as fit into one message. */
function pageAfter(context: Context, to: NodeId, after: string): Pick<Registers, 'registers' | 'next'> {
  const { state, options, now } = context;
  const order = (context.keyOrder ??= new KeyOrder(Object.keys(state.registers), now));
  const maxBytes = Math.min(options.maxMessageBytes, state.limits?.[to] ?? Infinity);
  const page: (Accepted & { key: string })[] = [];
  let bytes = 0;
  for (const key of order.keysAfter(after, now)) {
    const register = getOwn(state.registers, key) ?? NOTHING_ACCEPTED;
    const { accepted } = register;
    if (accepted === null) continue;
    const item = { key, accepted, ...contentOf(register) };
    bytes += bytesOf(item);
    if (bytes > maxBytes && page.length > 0) return { registers: page, next: page.at(-1)!.key };
    page.push(item);
  }
  context.keyOrder = null;
  return { registers: page, next: null };
}

/** Stores a page of another member's accepted values. Admits this node once all members have sent all pages. */
export function handleRegisters(context: Context, from: NodeId, message: Registers): void {
  const { state, options } = context;
  const { recovery } = state;
  if (message.refusedBy !== null) observe(state, message.refusedBy);
  if (recovery === null || compareBallots(recovery.ballot, message.ballot) !== 0) return;
  if (message.next !== null) postponeRetry(context, message);
  if (recovery.waiting[from] !== message.after) return;
  if (message.refusedBy !== null) return recover(context);
  if (!message.admitted && !recovery.blank.includes(from)) {
    state.recovery = { ...recovery, blank: [...recovery.blank, from] };
    return recover(context);
  }
  // Ignore a page that exceeds what all members together could hold, so that a faulty member cannot exhaust this node's
  // memory.
  if (state.registerCount + message.registers.length > options.members.length * options.maxRegisters) return;
  if (isDiskBehind(context)) return; // the timer requests this page again
  for (const register of message.registers) {
    write(context, { type: 'accepted', ...register, next: null });
  }
  if (message.next === null) delete recovery.waiting[from];
  else {
    recovery.waiting[from] = message.next;
    requestPage(context, from);
  }
  if (Object.keys(recovery.waiting).length === 0) admit(context, recovery.ballot);
}

/** Admits this node: fences off all lower ballots, and starts the operations that were queued during recovery. */
function admit(context: Context, ballot: Ballot): void {
  const { state, turn } = context;
  write(context, { type: 'fence', ballot });
  write(context, { type: 'admitted' });
  state.recovery = null;
  state.timers.recover = Infinity;
  output(context, { type: 'admitted' });
  turn.ready.push(...Object.keys(state.rounds));
}
