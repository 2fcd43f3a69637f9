/**
 * The acceptor of CASPaxos. Every request names a register and a ballot (`OfRegister`). A proposal may also carry a
 * `next` ballot to promise, which lets the proposer skip phase 1 of its next change.
 */
import { sizeOf } from '../../core/codec/plain-size.ts';
import type { NodeId } from '../../core/node-id.ts';
import { compareBallots, type Ballot } from '../ballot.ts';
import { isDiskBehind, send, write, type Context } from './context.ts';
import { noteContender, releaseContender } from './fairness.ts';
import { contentOf, NOTHING_ACCEPTED, type OfRegister, type Proposal } from './messages.ts';
import { fromPatch, hasLargeTable } from './patches.ts';
import { fail, finishWatchingReads } from './round.ts';
import { observe, promisedFor } from './state.ts';
import { getOwn } from './value.ts';

/** Reports the accepted value without making a promise. */
export function handleRead(context: Context, from: NodeId, { key, ballot, known }: OfRegister): void {
  sendReport(context, from, key, ballot, known);
}

/** Phase 1: promises the ballot, unless a higher ballot was promised, and reports the accepted value. */
export function handlePrepare(context: Context, from: NodeId, { key, ballot, known, waitedMs }: OfRegister): void {
  const { state } = context;
  if (waitedMs !== undefined) noteContender(context, from, key, waitedMs);
  observe(state, ballot);
  const promised = promisedFor(state, key);
  const order = compareBallots(ballot, promised);
  if (order < 0) return refuse(context, from, key, ballot);
  if (!hasCapacity(context, key)) return from === context.options.id ? failAsFull(context, key) : undefined;
  if (order > 0) {
    if (isDiskBehind(context)) return;
    write(context, { type: 'promised', key, ballot });
  }
  sendReport(context, from, key, ballot, known); // also for a repeated request: the first reply may have been lost
}

/**
 * Phase 2: accepts the value, unless a higher ballot was promised. The reply sets `undecided` if this node has
 * proposals of its own for the register whose outcome it does not know yet.
 */
export function handleAccept(context: Context, from: NodeId, proposal: Proposal): void {
  const { state, options } = context;
  const { key, ballot, value, next } = proposal;
  observe(state, next ?? ballot);
  const accepted = getOwn(state.registers, key)?.accepted ?? null;
  if (compareBallots(accepted, ballot) !== 0) {
    if (compareBallots(ballot, promisedFor(state, key)) < 0) return refuse(context, from, key, ballot);
    if (!hasCapacity(context, key) || sizeOf(value) > options.maxValueBytes || isDiskBehind(context)) return;
    const whole = fromPatch(proposal, getOwn(state.registers, key) ?? NOTHING_ACCEPTED);
    // The proposal is a patch that does not apply to the value here. `acceptsPatches: false` asks for the full value.
    if (whole === undefined)
      return send(context, from, 'refused', { key, ballot, promised: ballot, acceptsPatches: false });
    write(context, { type: 'accepted', key, accepted: ballot, ...contentOf(whole), next });
    finishWatchingReads(context, whole);
    releaseContender(context, from, key);
  } else if (next !== null && compareBallots(next, promisedFor(state, key)) > 0) {
    // This node already has the value, copied from another member during recovery, but has not promised the `next`
    // ballot. The proposer counts the reply as that promise, so store it now.
    if (isDiskBehind(context)) return;
    write(context, { type: 'promised', key, ballot: next });
  }
  const undecided = from !== options.id && (getOwn(state.rounds, key)?.attempts.length ?? 0) > 0;
  const acceptsPatches = hasLargeTable(state.registers[key]!);
  send(context, from, 'accepted', { key, ballot, undecided, ...(acceptsPatches && { acceptsPatches }) });
}

/**
 * Replies with the accepted value. The value is left out if the requester already has it, that is, if it was accepted
 * in the ballot `known`.
 */
function sendReport(context: Context, to: NodeId, key: string, ballot: Ballot, known?: Ballot): void {
  const register = getOwn(context.state.registers, key) ?? NOTHING_ACCEPTED;
  if (known !== undefined && compareBallots(known, register.accepted) === 0)
    return send(context, to, 'report', {
      key,
      ballot,
      ...NOTHING_ACCEPTED,
      accepted: known,
      known,
      acceptsPatches: true,
    });
  send(context, to, 'report', { key, ballot, accepted: register.accepted, ...contentOf(register) });
}

/** Refuses a request. The reply carries the promised ballot, so that the proposer can pick a higher ballot. */
function refuse(context: Context, to: NodeId, key: string, ballot: Ballot): void {
  send(context, to, 'refused', { key, ballot, promised: promisedFor(context.state, key)! });
}

/** Fails the round of a new register that does not fit on this node. The other nodes are assumed to be full too. */
function failAsFull(context: Context, key: string): void {
  const round = getOwn(context.state.rounds, key);
  if (round !== undefined) fail(context, key, round, 'full');
}

/** Whether the register already exists, or can be created within `maxRegisters`. */
function hasCapacity({ state, options }: Context, key: string): boolean {
  return state.registerCount < options.maxRegisters || getOwn(state.registers, key) !== undefined;
}
