import type { NodeId } from '../../../base/core/node-id.js';
import { nextRandom } from '../../../base/core/random.js';
import { compareBallots, type Ballot } from '../ballot.js';
import { isBehind, newBallot, output, write, type Context } from './context.js';
import { KeyOrder } from './key-order.js';
import { NOTHING_ACCEPTED, type Accepted, type Recover, type Registers } from './messages.js';
import { observe } from './state.js';
import { getOwn, sizeOf } from './value.js';

/*
 * A node without its journal has forgotten what it promised and accepted, and votes of it may still count. Before it takes
 * part, every other member must close all ballots so far, and then tell what it has accepted. Whatever was chosen with a
 * vote of the lost journal was accepted by one of the others too, so it is among that; and nothing more can be chosen with
 * such a vote, since it belongs to a ballot that is closed. A new cluster begins in the same way, with nothing to tell.
 *
 * All others must answer, since each may have used a ballot that nobody but the lost journal had promised. One that lost its
 * own journal as well cannot tell which it had used. But those on which a quorum had agreed are known to somebody else by
 * the time at which it is heard of the loss: so from then on all are asked again.
 */

/** What is asked of the others before a node takes part. @group Machine */
export interface Recovery {
  /** The others accept nothing below this ballot. */
  readonly ballot: Ballot;
  /** The members that have not sent all their registers yet, each with the key after which to continue. */
  readonly waiting: Record<NodeId, string>;
  /** Who else did not take part when this was begun. */
  readonly blank: readonly NodeId[];
}

/**
 * How many rounds are left out above those that the others have seen. This node may have used some of them before it lost its
 * journal, in messages that are still under way; and far fewer than so many can be.
 */
const SKIPPED_ROUNDS = 1_000_000;

/** Asks all others from the beginning. */
export function recover(registers: Context): void {
  const { state, options } = registers;
  observe(state, { round: (state.highest?.round ?? 0) + SKIPPED_ROUNDS, proposer: options.id });
  const ballot = newBallot(registers);
  if (ballot === null) return;
  const others = options.members.filter((member) => member !== options.id);
  const waiting = Object.fromEntries(others.map((member) => [member, '']));
  state.recovery = { ballot, waiting, blank: state.recovery?.blank ?? [] };
  if (others.length === 0) admit(registers, ballot);
  else askOn(registers);
}

/** Asks those who have not told everything, and again after a while. */
export function askOn(registers: Context): void {
  const { state } = registers;
  for (const member of Object.keys(state.recovery!.waiting)) askOne(registers, member);
  askLater(registers);
}

function askLater({ state, options, now }: Context): void {
  state.timers.recover = now + options.repeatMs * (1 + nextRandom(state.random));
}

function askOne({ state, turn }: Context, to: NodeId): void {
  const { ballot, waiting } = state.recovery!;
  turn.messages.push({ to, message: { type: 'recover', ballot, after: waiting[to]! }, after: state.reservedWrite });
}

/** Closes all ballots below that one, and tells what was accepted, one part after the other. */
export function handleRecover(registers: Context, from: NodeId, { ballot, after }: Recover): void {
  const { state, turn } = registers;
  const { admitted, highest } = state;
  const isClosed = after !== '' || compareBallots(state.floor, ballot) === 0;
  const isHighest = compareBallots(ballot, highest) > 0;
  // One that does not take part has used no ballot but to ask the same.
  const refusedBy = isClosed || isHighest || !admitted ? null : highest;
  if (refusedBy === null && !isClosed) write(registers, { type: 'fence', ballot });
  observe(state, ballot);
  const part = refusedBy === null ? partBehind(registers, from, after) : { registers: [], next: null };
  const message: Registers = { type: 'registers', ballot, after, refusedBy, admitted, ...part };
  turn.messages.push({ to: from, message, after: state.writeCount });
}

/** As many registers behind a key as fit into a message. */
function partBehind(registers: Context, to: NodeId, after: string): Pick<Registers, 'registers' | 'next'> {
  const { state, options, now } = registers;
  const order = (registers.order ??= new KeyOrder(Object.keys(state.registers), now));
  const most = Math.min(options.maxMessageBytes, state.limits?.[to] ?? Infinity);
  const part: (Accepted & { key: string })[] = [];
  let bytes = 0;
  for (const key of order.behind(after, now)) {
    const { accepted, value, applied } = getOwn(state.registers, key) ?? NOTHING_ACCEPTED;
    if (accepted === null) continue;
    bytes += 512 + sizeOf(value) + sizeOf(applied);
    if (bytes > most && part.length > 0) return { registers: part, next: part.at(-1)!.key };
    part.push({ key, accepted, value, applied });
  }
  registers.order = null;
  return { registers: part, next: null };
}

/** Takes over what another member had accepted; takes part once all have told everything. */
export function handleRegisters(registers: Context, from: NodeId, message: Registers): void {
  const { state, options } = registers;
  const { recovery } = state;
  if (message.refusedBy !== null) observe(state, message.refusedBy);
  if (recovery === null || compareBallots(recovery.ballot, message.ballot) !== 0) return;
  if (recovery.waiting[from] !== message.after) return;
  if (message.refusedBy !== null) return recover(registers);
  if (!message.admitted && !recovery.blank.includes(from)) {
    state.recovery = { ...recovery, blank: [...recovery.blank, from] };
    return recover(registers);
  }
  // The others have no more together. One that tells of more, without end, shall not fill this node.
  if (state.registerCount + message.registers.length > options.members.length * options.maxRegisters) return;
  if (isBehind(registers)) return; // it is asked for again
  for (const { key, accepted, value, applied } of message.registers) {
    write(registers, { type: 'accepted', key, accepted, value, applied, next: null });
  }
  if (message.next === null) delete recovery.waiting[from];
  else {
    recovery.waiting[from] = message.next;
    askOne(registers, from);
  }
  if (Object.keys(recovery.waiting).length === 0) admit(registers, recovery.ballot);
}

/** Takes part, bound to promise nothing below the ballot, and begins what was asked meanwhile. */
function admit(registers: Context, ballot: Ballot): void {
  const { state, turn } = registers;
  write(registers, { type: 'fence', ballot });
  write(registers, { type: 'admitted' });
  state.recovery = null;
  state.timers.recover = Infinity;
  output(registers, { type: 'admitted' });
  turn.ready.push(...Object.keys(state.rounds));
}
