import type { NodeId } from '../../core/node-id.ts';
import { compareBallots } from '../ballot.ts';
import { scheduleCollection, send, write, type Context } from './context.ts';
import type { Content, OfRegister } from './messages.ts';
import { CLIENT_PREFIX } from './once.ts';
import { submit, type FastPath } from './round.ts';
import { getOwn } from './value.ts';

/*
 * A deleted register stays as a tombstone, with the value null. The tombstone is garbage-collected (CASPaxos paper,
 * section 3.1) only after every member has accepted it. Otherwise a member with an older value could form a quorum with
 * members that have removed the register, and bring that value back. The tombstone also stays while any member is
 * unsure whether its own change took effect before the deletion, because that member would apply the change twice.
 *
 * The promise of a removed register is merged into `floor`, the promise for all absent registers, so that delayed
 * requests with lower ballots are still refused.
 */

/** The maximum number of tombstones that one sweep proposes again. */
const MAX_REPROPOSALS = 1000;

/**
 * A tombstone with deduplication records is kept for this multiple of `changeTimeoutMs`, because a client may retry a
 * change after several timeouts.
 */
const RETAINED_TIMEOUTS = 6;

/** Whether a deleted register has records of changes made with `once`, which their clients may still retry. */
export function isTombstoneWithClients({ value, applied }: Content): boolean {
  return value === null && Object.keys(applied).some((name) => name.startsWith(CLIENT_PREFIX));
}

/**
 * Whether tombstones may be kept for deduplication. They are kept only while at most half of `maxRegisters` is in use,
 * so that they do not crowd out new registers.
 */
export function canRetain({ state, options }: Context): boolean {
  return 2 * state.registerCount <= options.maxRegisters;
}

/**
 * Asks all members to remove a tombstone, once every member has accepted it and no member still needs it. `fastPath`
 * holds the value and the votes of the register's last phase 2.
 */
export function collectIfAllAccepted(context: Context, key: string, fastPath: FastPath): void {
  const { found: chosen, votes, mustStay: isStillNeeded } = fastPath;
  const { state, options } = context;
  if (chosen.value !== null || isStillNeeded || !options.members.every((member) => votes[member] === true)) return;
  delete state.fastPaths[key];
  for (const member of options.members) send(context, member, 'collect', { key, ballot: chosen.accepted! });
}

/** Removes the tombstone that was accepted in this ballot, unless a later proposal has replaced it. */
export function handleCollect(context: Context, _from: NodeId, { key, ballot }: OfRegister): void {
  const register = getOwn(context.state.registers, key);
  if (register?.value === null && compareBallots(register.accepted, ballot) === 0) removeRegister(context, key);
}

function removeRegister(context: Context, key: string): void {
  const { accepted, promised } = context.state.registers[key]!;
  write(context, { type: 'collected', key, accepted, floor: promised });
  delete context.state.fastPaths[key]; // the promises of the fast path are no longer valid
}

/**
 * Garbage-collects registers without a value. A register that holds only a promise is removed at once. A remaining
 * tombstone may not have reached every member, so it is proposed again unchanged (a `spread`).
 */
export function sweep(context: Context): void {
  const { state, options, now } = context;
  const deadline = now + options.changeTimeoutMs;
  const { retained = {} } = state;
  delete state.retained;
  let reproposalCount = 0;
  state.timers.collect = Infinity;
  for (const key of Object.keys(state.registers)) {
    const { accepted, value } = state.registers[key]!;
    if (value !== null) continue;
    if (accepted !== null && canRetain(context) && isTombstoneWithClients(state.registers[key]!)) {
      let retention = getOwn(retained, key);
      if (retention === undefined || compareBallots(retention.accepted, accepted) !== 0)
        retention = { accepted, until: now + RETAINED_TIMEOUTS * options.changeTimeoutMs };
      (state.retained ??= {})[key] = retention;
      scheduleCollection(context);
      if (now < retention.until) continue;
    }
    if (accepted === null) removeRegister(context, key);
    else if (reproposalCount < MAX_REPROPOSALS && getOwn(state.rounds, key) === undefined) {
      submit(context, key, { id: 0, kind: 'spread', name: '', argument: null, once: null, deadline });
      reproposalCount++;
    }
  }
}
