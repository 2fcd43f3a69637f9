import type { Cancel, Clock } from '../../../base/core/clock.js';
import { ClosedError } from '../../../base/core/errors.js';
import { Feed, onDeadline } from '../../../base/waiting/index.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import type { Endpoint } from '../../../traffic/health/endpoint.js';
import type { WatchEvent } from '../store.js';
import { isFollowed } from '../watches.js';
import { byAddress, Instances } from './instances.js';
import type { RegisteredInstance } from './service-instance.js';

interface Missing {
  readonly instance: RegisteredInstance;
  /** When it leaves the list. */
  readonly until: number;
}

/** Gives the changes of a service, until the signal aborts. */
type Follow = (signal: AbortSignal) => AsyncIterable<WatchEvent>;

/** The servers of a service. One that is missing without a word stays for a while. A list is made only when it is read. */
export function endpointsOf(
  follow: Follow,
  { clock, graceMs, signal }: CallOptions & { readonly clock: Clock; readonly graceMs: number },
): Feed<readonly Endpoint[]> {
  const over = new AbortController();
  const instances = new Instances();
  /** By address, in the order in which they leave the list. */
  const missing = new Map<string, Missing>();
  let isKnown = false;
  let following: Promise<void> | undefined;
  let cancel: Cancel = () => {};
  const dropOld = (): void => {
    cancel();
    for (const [address, { until }] of missing) {
      if (until > clock.now()) {
        cancel = onDeadline(clock, until - clock.now(), dropOld);
        break;
      }
      missing.delete(address);
    }
    feed.changed();
  };
  const run = async (): Promise<void> => {
    try {
      for await (const event of follow(over.signal)) {
        for (const instance of instances.apply(event)) {
          missing.delete(instance.address);
          if (!instance.isDraining) missing.set(instance.address, { instance, until: clock.now() + graceMs });
        }
        isKnown = !isFollowed(event);
        if (isKnown) dropOld();
      }
    } catch (error) {
      feed.fail(error);
    }
    cancel();
    feed.end();
  };
  const newest = (): readonly Endpoint[] | undefined => {
    following ??= run(); // not before it is read: a watch keeps the process alive
    if (!isKnown) return undefined;
    const stay = Array.from(missing.values(), ({ instance }) => instance).filter(
      ({ address }) => !instances.has(address),
    );
    return [...instances.list(), ...stay].sort(byAddress).map(toEndpoint);
  };
  const feed = new Feed({ newest, signal, stop: () => over.abort(new ClosedError('the list of servers')) });
  return feed;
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
