import type { Cancel, Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { Feed, onDeadline } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import type { Endpoint } from '../../../traffic/health/endpoint.js';
import type { RegisteredInstance } from './service-instance.js';

interface Known {
  readonly instance: RegisteredInstance;
  /** When it leaves the list. */
  readonly until: number;
}

/** Gives the lists of instances, until the signal aborts. */
type Follow = (signal: AbortSignal) => AsyncIterable<readonly RegisteredInstance[]>;

/** The servers of lists of instances. One that is missing without a word stays for a while. */
export function endpointsOf(
  follow: Follow,
  { clock, graceMs, signal }: CallOptions & { readonly clock: Clock; readonly graceMs: number },
): Feed<readonly Endpoint[]> {
  const over = new AbortController();
  let known: ReadonlyMap<string, Known> | undefined;
  let following: Promise<void> | undefined;
  let cancel: Cancel = () => {};
  const dropOld = (): void => {
    cancel();
    known = new Map(Array.from(known!).filter(([, { until }]) => until > clock.now()));
    const firstEnd = Array.from(known.values()).reduce((first, { until }) => Math.min(first, until), Infinity);
    cancel = onDeadline(clock, firstEnd - clock.now(), dropOld);
    feed.changed();
  };
  const run = async (): Promise<void> => {
    try {
      for await (const instances of follow(over.signal)) {
        known = update(known ?? new Map(), instances, clock.now() + graceMs);
        dropOld();
      }
    } catch (error) {
      feed.fail(error);
    }
    cancel();
    feed.end();
  };
  const newest = (): readonly Endpoint[] | undefined => {
    following ??= run(); // not before it is read: a watch keeps the process alive
    return known && Array.from(known.values(), ({ instance }) => toEndpoint(instance));
  };
  const feed = new Feed({ newest, signal, stop: () => over.abort(new ClosedError('the list of servers')) });
  return feed;
}

function update(
  known: ReadonlyMap<string, Known>,
  found: readonly RegisteredInstance[],
  graceEnd: number,
): ReadonlyMap<string, Known> {
  const updated = new Map(found.map((instance) => [instance.address, { instance, until: Infinity }]));
  for (const [address, { instance, until }] of known) {
    if (updated.has(address) || instance.isDraining) continue;
    updated.set(address, { instance, until: Math.min(until, graceEnd) });
  }
  return updated;
}

/** Tells `followEndpoints` that each entry is the word of another process: an invalid one must not hide the others. */
export function skippingInvalid<Source extends object>(source: Source): Source {
  return Object.assign(source, { skipInvalid: true });
}

/** What balancers get of an instance. */
export function toEndpoint({ address, weight, zone, isDraining }: RegisteredInstance): Endpoint {
  const share = isDraining ? 0 : weight;
  return {
    node: address,
    ...(share === undefined ? {} : { weight: share }),
    ...(zone === undefined ? {} : { zone }),
  };
}
