import { skipsInvalid } from '../balancer/endpoints/check-endpoints.js';
import { followEndpoints } from '../balancer/layers.js';
import type { Clock } from '../core/index.js';
import type { Endpoint } from '../health/index.js';
import { deferred, waitAtMost } from '../waiting/index.js';
import { parseServers, rotate, type HttpServer } from './server-list.js';
import type { ServersOptions } from './server-options.js';
import type { Servers } from './servers.js';

/** Whether servers come as one list after another. */
export function isSource(servers: ServersOptions['servers']): servers is AsyncIterable<Iterable<HttpServer>> {
  return typeof (Object(servers) as Partial<AsyncIterable<unknown>>)[Symbol.asyncIterator] === 'function';
}

/** What {@link followServers} needs. */
export interface FollowServersOptions {
  /** Where the lists are put. */
  readonly servers: Servers;
  readonly signal: AbortSignal;
  readonly onError: (error: unknown) => void;
  readonly clock: Clock;
  readonly random: () => number;
  /** How long the first list may take. */
  readonly timeoutMs: number;
}

/**
 * Keeps the servers as a source says they are, until the signal aborts. Resolves when the first list was taken, or did not come in
 * time; until then the process is kept alive, since nothing else may be open.
 */
export async function followServers(
  source: AsyncIterable<Iterable<HttpServer>>,
  options: FollowServersOptions,
): Promise<void> {
  const { servers, signal, onError, clock, timeoutMs } = options;
  const known = deferred();
  const lists = Object.assign(endpointsOf(source, options), { skipInvalid: skipsInvalid(source) });
  // The list is put in its place as soon as the listener returns.
  followEndpoints(servers, lists, { signal, onError, onEndpoints: () => known.resolve() })
    .catch((error: unknown) => {
      if (!signal.aborted) onError(error);
    })
    .finally(known.resolve);
  await waitAtMost({ clock, timeoutMs }, known.promise);
}

/**
 * The lists with URLs in place of whatever names their servers have. One that cannot be read is passed over, and reported; of a source with
 * `skipInvalid` only its invalid entries are.
 */
async function* endpointsOf(
  source: AsyncIterable<Iterable<HttpServer>>,
  { servers, onError, random }: FollowServersOptions,
): AsyncGenerator<readonly Endpoint[]> {
  for await (const list of source) {
    const errors: unknown[] = [];
    let parsed: ReturnType<typeof parseServers> = [];
    try {
      parsed = parseServers(list, skipsInvalid(source) ? (error) => errors.push(error) : undefined);
    } catch (error) {
      errors.push(error);
    }
    for (const error of errors) onError(error);
    if (parsed.length === 0 && errors.length > 0) continue;
    yield rotate(parsed, random).map(([node, weight]) => ({ node, weight }));
    servers.arrange(parsed); // it is in its place when the next one is asked for
  }
}
