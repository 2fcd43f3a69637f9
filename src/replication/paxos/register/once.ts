import type { Result } from './changes.js';
import type { Once } from './commands.js';
import type { Accepted } from './messages.js';
import { getOwn } from './value.js';

type Applied = Accepted['applied'];

/** What stands before the names of clients, so that none is taken for a proposer: a node id has no space. */
export const CLIENT = 'client ';

/** What came of a change that a client asks for again; `null` for a new one. */
export function earlierResult(value: unknown, applied: Applied, { client, sequence }: Once): Result | null {
  const last = getOwn(applied, CLIENT + client) ?? 0;
  if (Math.abs(last) < sequence) return null;
  if (Math.abs(last) > sequence) return { value, failure: 'superseded', cause: null };
  if (last > 0) return { value, failure: null, cause: null };
  return { value, failure: 'rejected', cause: 'it was rejected when it was first made' };
}

/**
 * Notes a client's change behind those of all others, with a minus where it failed: an earlier question that is still under
 * way must not succeed after that. Beyond the limit, the client that was quiet for longest is forgotten.
 */
export function remember(applied: Applied, { client, sequence }: Once, failed: boolean, maxClients: number): Applied {
  const others = Object.entries(applied).filter(([name]) => name !== CLIENT + client);
  const clients = others.filter(([name]) => name.startsWith(CLIENT));
  if (clients.length >= maxClients) others.splice(others.indexOf(clients[0]!), 1);
  return Object.fromEntries([...others, [CLIENT + client, failed ? -sequence : sequence]]);
}
