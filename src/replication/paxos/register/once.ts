import type { Result } from './changes.js';
import type { Once } from './commands.js';
import type { Accepted } from './messages.js';
import { getOwn } from './value.js';

type Applied = Accepted['applied'];

/** The prefix of client names in `applied`. Node ids have no spaces, so a client cannot collide with a proposer. */
export const CLIENT = 'client ';

/** The result for a change that the client has already made; `null` if the change is new. */
export function earlierResult(value: unknown, applied: Applied, { client, sequence }: Once): Result | null {
  const last = getOwn(applied, CLIENT + client) ?? 0;
  if (Math.abs(last) < sequence) return null;
  if (Math.abs(last) > sequence) return { value, failure: 'superseded', cause: null };
  if (last > 0) return { value, failure: null, cause: null };
  return { value, failure: 'rejected', cause: 'it was rejected when it was first made' };
}

/**
 * Records a client's sequence number as the newest entry. The number is negated if the change failed, so that a delayed
 * duplicate cannot succeed later. At `maxClients`, the least recently active client is evicted.
 */
export function remember(applied: Applied, { client, sequence }: Once, failed: boolean, maxClients: number): Applied {
  const others = Object.entries(applied).filter(([name]) => name !== CLIENT + client);
  const clients = others.filter(([name]) => name.startsWith(CLIENT));
  if (clients.length >= maxClients) others.splice(others.indexOf(clients[0]!), 1);
  return Object.fromEntries([...others, [CLIENT + client, failed ? -sequence : sequence]]);
}
