import type { NodeId } from '../../../base/core/node-id.js';
import { compareBallots, type Ballot } from '../ballot.js';
import { isBehind, send, write, type Context } from './context.js';
import { contentOf, NOTHING_ACCEPTED, type OfRegister, type Proposal } from './messages.js';
import { fail } from './round.js';
import { observe, promisedFor } from './state.js';
import { getOwn, sizeOf } from './value.js';

/** Reports the accepted value without making a promise. */
export function handleRead(registers: Context, from: NodeId, { key, ballot }: OfRegister): void {
  report(registers, from, key, ballot);
}

/** Phase 1: promises the ballot, unless a higher ballot was promised, and reports the accepted value. */
export function handlePrepare(registers: Context, from: NodeId, { key, ballot }: OfRegister): void {
  const { state } = registers;
  observe(state, ballot);
  const promised = promisedFor(state, key);
  const order = compareBallots(ballot, promised);
  if (order < 0) return refuse(registers, from, key, ballot);
  if (!hasRoom(registers, key)) return from === registers.options.id ? giveUpFor(registers, key) : undefined;
  if (order > 0) {
    if (isBehind(registers)) return;
    write(registers, { type: 'promised', key, ballot });
  }
  report(registers, from, key, ballot); // also for a repeated request: the first reply may have been lost
}

/** Phase 2: accepts the value, unless a higher ballot was promised. */
export function handleAccept(registers: Context, from: NodeId, proposal: Proposal): void {
  const { state, options } = registers;
  const { key, ballot, value, next } = proposal;
  observe(state, next ?? ballot);
  const accepted = getOwn(state.registers, key)?.accepted ?? null;
  if (compareBallots(accepted, ballot) !== 0) {
    if (compareBallots(ballot, promisedFor(state, key)) < 0) return refuse(registers, from, key, ballot);
    if (!hasRoom(registers, key) || sizeOf(value) > options.maxValueBytes || isBehind(registers)) return;
    write(registers, { type: 'accepted', key, accepted: ballot, ...contentOf(proposal), next });
  } else if (next !== null && compareBallots(next, promisedFor(state, key)) > 0) {
    // Recovery copied the accepted value but not the promise for `next`. The proposer treats the reply as that promise,
    // so make it now.
    if (isBehind(registers)) return;
    write(registers, { type: 'promised', key, ballot: next });
  }
  const undecided = from !== options.id && (getOwn(state.rounds, key)?.attempts.length ?? 0) > 0;
  send(registers, from, 'accepted', { key, ballot, undecided });
}

function report(registers: Context, to: NodeId, key: string, ballot: Ballot): void {
  const register = getOwn(registers.state.registers, key) ?? NOTHING_ACCEPTED;
  send(registers, to, 'report', { key, ballot, accepted: register.accepted, ...contentOf(register) });
}

/** Refuses a request. The reply carries the promised ballot, so that the proposer can pick a higher ballot. */
function refuse(registers: Context, to: NodeId, key: string, ballot: Ballot): void {
  send(registers, to, 'refused', { key, ballot, promised: promisedFor(registers.state, key)! });
}

/** Fails the round of a new register that does not fit on this node. The other nodes are assumed to be full too. */
function giveUpFor(registers: Context, key: string): void {
  const round = getOwn(registers.state.rounds, key);
  if (round !== undefined) fail(registers, key, round, 'full');
}

/** Whether the register already exists, or can be created within `maxRegisters`. */
function hasRoom({ state, options }: Context, key: string): boolean {
  return state.registerCount < options.maxRegisters || getOwn(state.registers, key) !== undefined;
}
