import type { NodeId } from '../../../base/core/node-id.js';
import { compareBallots } from '../ballot.js';
import { send, write, type Context } from './context.js';
import type { OfRegister } from './messages.js';
import { submit, type FastPath } from './round.js';
import { getOwn } from './value.js';

/*
 * A deleted register has the value null, and is forgotten (section 3.1) only when every member has accepted that: else one
 * that still has an older value could bring it back together with others that have forgotten. Nor while a member does not know
 * whether a change of its own came before the deletion: it would make the change once more. What a register had promised stays
 * behind as the floor for all registers that are not there, so that messages which were long under way find it closed.
 */

/** How many deleted registers are spread in one go. */
const MAX_SPREAD = 1000;

/** Lets all members forget a register, once each of them has accepted that it is deleted. */
export function collectWhenAllKnow(registers: Context, key: string, fastPath: FastPath): void {
  const { found, votes, mustStay } = fastPath;
  const { state, options } = registers;
  if (found.value !== null || mustStay || !options.members.every((member) => votes[member] === true)) return;
  delete state.fastPaths[key];
  for (const member of options.members) send(registers, member, 'collect', { key, ballot: found.accepted! });
}

/** Forgets a register that was deleted under this ballot, unless something newer is known of it. */
export function handleCollect(registers: Context, _from: NodeId, { key, ballot }: OfRegister): void {
  const register = getOwn(registers.state.registers, key);
  if (register?.value === null && compareBallots(register.accepted, ballot) === 0) forget(registers, key);
}

function forget(registers: Context, key: string): void {
  const { accepted, promised } = registers.state.registers[key]!;
  write(registers, { type: 'collected', key, accepted, floor: promised });
  delete registers.state.fastPaths[key]; // its promises count no more
}

/**
 * Looks for registers without a value. Those of which nothing was ever accepted here are forgotten; deletions that are still
 * there did not reach everybody, and are accepted anew by all.
 */
export function sweep(registers: Context): void {
  const { state, options, now } = registers;
  const deadline = now + options.changeTimeoutMs;
  let spread = 0;
  state.timers.collect = Infinity;
  for (const key of Object.keys(state.registers)) {
    const { accepted, value } = state.registers[key]!;
    if (value !== null) continue;
    if (accepted === null) forget(registers, key);
    else if (spread < MAX_SPREAD && getOwn(state.rounds, key) === undefined) {
      submit(registers, key, { id: 0, kind: 'spread', name: '', argument: null, once: null, deadline });
      spread++;
    }
  }
}
