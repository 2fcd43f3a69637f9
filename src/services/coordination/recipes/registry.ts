import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Report, ReportOptions, Warner } from '../../../core/report.ts';
import { checkSignal } from '../../../core/waiting/index.ts';
import type { EndpointSource } from '../../../host/members/member-source.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { warnerFor, createStoreReporter, WATCH_FAILED } from '../background.ts';
import { checkName } from '../checks.ts';
import type { CoordinationStore, WatchEvent } from '../store.ts';
import { signalOf } from '../waits.ts';
import { hasMoreInBatch } from '../watches.ts';
import { Instances } from './instances.ts';
import { Registration } from './registration.ts';
import { createEndpointFeed, skippingInvalid } from './registry-endpoints.ts';
import type { RegisteredInstance, ServiceInstance, ServiceRegistry } from './service-instance.ts';
import { stoppable } from './stoppable.ts';

/**
 * Options of a {@link Registry}. `onError` or `log` receives lost registrations, failed attempts to register again and
 * long outages of watches. If neither is set, these failures are reported like the store's own errors.
 */
export interface RegistryOptions extends ReportOptions {
  /** How long an instance stays listed after its process died, in milliseconds. @defaultValue 15,000, as for locks */
  readonly ttlMs?: number;
}

/** Options of {@link Registry.endpoints}. */
export interface RegistryEndpointsOptions extends CallOptions {
  /**
   * How long a server stays in the list after its registration ended, unless it drained or deregistered, in
   * milliseconds. This delay covers an outage of the store, which can end all registrations although the servers are
   * still running.
   *
   * @defaultValue 15,000: enough time for running servers to register again
   */
  readonly graceMs?: number;
}

/**
 * A service registry: lists the processes that offer a service, with their addresses. An instance stays registered
 * until its process ends.
 *
 * - Clients skip and report invalid entries, such as the address `10.0.0.7:undefined`.
 * - An address is listed once. If a process registers it twice, the last written registration wins. However, an active
 *   registration always wins over a draining one.
 */
export class Registry implements ServiceRegistry {
  readonly #store: CoordinationStore;
  readonly #ttlMs: number;
  readonly #report: Report;
  readonly #warner: Warner;
  readonly #reportWatch: Report;

  /** @throws InvalidOptionError */
  constructor(store: CoordinationStore, options: RegistryOptions = {}) {
    const { ttlMs = 15_000 } = checkOptionKeys('Registry', options, 'ttlMs onError log');
    this.#store = store;
    this.#warner = warnerFor(store, options);
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 1, integer: false });
    this.#report = createStoreReporter(store, options, 'a registration failed and is retried');
    this.#reportWatch = createStoreReporter(store, options, WATCH_FAILED);
  }

  /**
   * Registers an instance of a service, and resolves once others can find it. Waits through outages of the store.
   * If the instance's key is deleted later, `onError` gets `not-found`, and the instance is registered again.
   * Each failed attempt to register it again is reported too.
   *
   * @param options - `signal` cancels only the attempt to register, and has no effect afterwards
   * @throws InvalidOptionError
   */
  async register(service: string, instance: ServiceInstance, options: CallOptions = {}): Promise<Registration> {
    const settings = { prefix: prefixOf(service), ttlMs: this.#ttlMs, onError: this.#report, warner: this.#warner };
    return Registration.open(this.#store, instance, settings, signalOf('register', options, this.#warner));
  }

  /** Lists the instances of a service, sorted by address. */
  async list(service: string, options?: CallOptions): Promise<readonly RegisteredInstance[]> {
    const { entries } = await this.#store.list(prefixOf(service), { signal: signalOf('list', options, this.#warner) });
    return new Instances().replace(entries).list();
  }

  /**
   * Yields the list of a service's instances, and a new list after changes. Changes that arrive together give one list.
   * Each list costs O(instances).
   */
  watch(service: string, options: CallOptions = {}): AsyncIterableIterator<readonly RegisteredInstance[]> {
    const prefix = prefixOf(service);
    return stoppable(signalOf('watch', options, this.#warner), (signal) => this.#follow(prefix, signal));
  }

  /**
   * Returns the instances of a service as a source of servers for `followEndpoints` from `quorate/balancer/layers`.
   * Draining instances have weight 0. The last list stays in use during an outage of the store, and live servers stay
   * listed after the outage.
   *
   * @throws InvalidOptionError
   */
  endpoints(service: string, options: RegistryEndpointsOptions = {}): EndpointSource {
    const { graceMs = 15_000 } = checkOptionKeys('endpoints', options, 'signal graceMs', this.#warner);
    checkNumber('graceMs', graceMs, { min: 0, integer: false });
    const prefix = prefixOf(service);
    const settings = { clock: this.#store.clock, graceMs, signal: checkSignal(options.signal) };
    return skippingInvalid(createEndpointFeed((signal) => this.#events(prefix, signal), settings));
  }

  async *#follow(prefix: string, signal: AbortSignal): AsyncGenerator<readonly RegisteredInstance[], void> {
    const instances = new Instances();
    for await (const event of this.#events(prefix, signal)) {
      instances.apply(event);
      if (!hasMoreInBatch(event)) yield instances.list();
    }
  }

  #events(prefix: string, signal: AbortSignal): AsyncIterable<WatchEvent> {
    return this.#store.watch(prefix, { signal, onError: this.#reportWatch });
  }
}

function prefixOf(service: string): string {
  return `services/${checkName(service)}/`;
}
