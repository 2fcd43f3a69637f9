import { QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Member } from './member.ts';

/** How long to wait for seeds by default: long enough for seeds that start together with this member. */
export const JOIN_TIMEOUT_MS = 10_000;

export function notJoinedError(timeoutMs: number): QuorateError {
  const problem = `no seed answered within ${timeoutMs} ms, so this member cannot ask its group`;
  return new QuorateError('no-seed', `${problem}; start a seed, or check the addresses of the seeds`);
}

export function noSeedError(names: readonly NodeId[], timeoutMs: number): QuorateError {
  const seedList = names.length > 5 ? `${names.slice(0, 5).join(', ')} and ${names.length - 5} more` : names.join(', ');
  return new QuorateError(
    'no-seed',
    `no seed answered within ${timeoutMs} ms (${seedList}); still retrying: start a seed, or check the addresses, transport.status(), and that no other process has this name`,
  );
}

export function nameTakenError({ name, address, run }: Member): QuorateError {
  const problem = `the name ${JSON.stringify(name)} belongs to a running member${address === null ? '' : ` at ${address}`} (gpid ${run})`;
  const remedy = 'give this process another name, or stop the other process so that this one can join';
  return new QuorateError('same-id', `${problem}; ${remedy}`);
}
