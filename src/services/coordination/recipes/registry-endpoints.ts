import type { Cancel, Clock } from '../../../core/clock.ts';
import { ClosedError } from '../../../core/errors.ts';
import { Feed, onDeadline } from '../../../core/waiting/index.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import type { WatchEvent } from '../store.ts';
import { hasMoreInBatch } from '../watches.ts';
import { byAddress, Instances } from './instances.ts';
import type { RegisteredInstance } from './service-instance.ts';

/** An instance whose registration has disappeared, but which stays listed for a grace period. */
interface MissingInstance {
  readonly instance: RegisteredInstance;
  /** When the instance's grace period ends. */
  readonly until: number;
}

/** Yields a service's changes until the signal aborts. */
type WatchService = (signal: AbortSignal) => AsyncIterable<WatchEvent>;

/**
 * Returns a feed of a service's endpoints. An instance that disappears without draining stays listed for `graceMs`.
 * Lists are built only when read.
 */
export function createEndpointFeed(
  watchService: WatchService,
  { clock, graceMs, signal }: CallOptions & { readonly clock: Clock; readonly graceMs: number },
): Feed<readonly Endpoint[]> {
  const controller = new AbortController();
  const instances = new Instances();
  /** Instances in their grace period, by address, in order of expiry. */
  const missing = new Map<string, MissingInstance>();
  /** Whether `instances` is complete: false before the first event, and in the middle of a batch of events. */
  let isCurrent = false;
  let watchTask: Promise<void> | undefined;
  let cancelTimer: Cancel = () => {};
  const dropExpired = (): void => {
    cancelTimer();
    for (const [address, { until }] of missing) {
      if (until > clock.now()) {
        cancelTimer = onDeadline(clock, until - clock.now(), dropExpired);
        break;
      }
      missing.delete(address);
    }
    feed.changed();
  };
  const run = async (): Promise<void> => {
    try {
      for await (const event of watchService(controller.signal)) {
        for (const instance of instances.apply(event)) {
          missing.delete(instance.address);
          if (!instance.isDraining) missing.set(instance.address, { instance, until: clock.now() + graceMs });
        }
        isCurrent = !hasMoreInBatch(event);
        if (isCurrent) dropExpired();
      }
    } catch (error) {
      feed.fail(error);
    }
    cancelTimer();
    feed.end();
  };
  const readLatest = (): readonly Endpoint[] | undefined => {
    watchTask ??= run(); // start lazily: a watch keeps the process alive
    if (!isCurrent) return undefined;
    const lingering = Array.from(missing.values(), ({ instance }) => instance).filter(
      ({ address }) => !instances.has(address),
    );
    return [...instances.list(), ...lingering].sort(byAddress).map(toEndpoint);
  };
  const feed = new Feed({
    newest: readLatest,
    signal,
    stop: () => controller.abort(new ClosedError('the list of servers')),
  });
  return feed;
}

/**
 * Makes `followEndpoints` skip invalid entries. Each comes from a different process, and one bad entry must not hide
 * the rest.
 */
export function skippingInvalid<Source extends object>(source: Source): Source {
  return Object.assign(source, { skipInvalid: true });
}

/** Converts an instance to a balancer endpoint. */
export function toEndpoint({ address, weight, zone, isDraining }: RegisteredInstance): Endpoint {
  const share = isDraining ? 0 : weight;
  return {
    node: address,
    ...(share === undefined ? {} : { weight: share }),
    ...(zone === undefined ? {} : { zone }),
  };
}
