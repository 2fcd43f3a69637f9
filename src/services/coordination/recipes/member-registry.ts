import { type InvalidOptionError, isQuorateError, QuorateError } from '../../../core/errors.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { Endpoint } from '../../../host/members/endpoint.ts';
import type { EndpointSource } from '../../../host/members/member-source.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { followMembership } from '../../../replication/membership/endpoints.ts';
import type { Membership } from '../../../replication/membership/membership.ts';
import { checkName } from '../checks.ts';
import { signalOf } from '../waits.ts';
import { Instances } from './instances.ts';
import type { Registration } from './registration.ts';
import { skippingInvalid, toEndpoint } from './registry-endpoints.ts';
import {
  checkOwnInstance,
  copyInstance,
  type RegisteredInstance,
  type ServiceInstance,
  type ServiceRegistration,
  type ServiceRegistry,
} from './service-instance.ts';

/**
 * A service registry that needs no store. Each member of a `quorate/membership` group lists its services in its
 * metadata. An instance stays registered until its member leaves or is declared failed.
 *
 * Changes reach others by gossip, some time after the call has resolved, and two members may have different lists
 * meanwhile. All instances of one member share its 512 bytes of metadata. If you need more space, use a `Registry`.
 *
 * If two members list one address, the member that started last wins, unless it is draining and the other member is
 * not. So a successor with a different name replaces a crashed member immediately.
 *
 * Once the store is closed or the member has stopped, `register` and `list` reject with `closed`. A loop over `watch`
 * or `endpoints` then throws that error on a `Registry`, but simply ends on a `MemberRegistry`. Clients keep their last
 * list. Between `leave()` and the next `join()`, a member's instances are invisible, and its lists are not updated.
 */
export class MemberRegistry implements ServiceRegistry {
  readonly #membership: Membership;

  constructor(membership: Membership) {
    this.#membership = membership;
  }

  /**
   * Registers an instance of a service, and resolves once this member lists it.
   *
   * @throws InvalidOptionError; QuorateError with code `too-large` if the instance does not fit into the member's
   * metadata; ClosedError when the membership is closed
   */
  async register(
    service: string,
    instance: ServiceInstance,
    options: CallOptions = {},
  ): Promise<ServiceRegistration & Pick<Registration, 'close'>> {
    const signal = signalOf('register', options);
    const checked = checkOwnInstance(instance);
    this.#membership.ended.throwIfAborted();
    const registration = new MemberRegistration(this.#membership, service, checked);
    try {
      await registration.update({}, { signal });
      return registration;
    } catch (error) {
      await registration.deregister();
      throw error;
    }
  }

  /**
   * Lists the instances of a service that this member knows, sorted by address. O(members).
   *
   * @throws ClosedError when the membership is closed
   */
  async list(service: string, options: CallOptions = {}): Promise<readonly RegisteredInstance[]> {
    signalOf('list', options);
    return this.#instances(prefixOf(service));
  }

  /**
   * Yields the list of a service's instances, and a new list after changes, until the membership is closed. A slow
   * reader gets the newest list only.
   */
  watch(service: string, options: CallOptions = {}): AsyncIterableIterator<readonly RegisteredInstance[]> {
    const [prefix, cache] = [prefixOf(service), new Instances()];
    return followMembership(this.#membership, () => this.#instances(prefix, cache), signalOf('watch', options));
  }

  /**
   * Returns the instances of a service as a source of servers for balancers, `balancedFetch` and `rpcClient`. Draining
   * instances have weight 0.
   */
  endpoints(service: string, options: CallOptions = {}): EndpointSource {
    const [prefix, cache] = [prefixOf(service), new Instances()];
    const readLatest = (): Endpoint[] => this.#instances(prefix, cache).map(toEndpoint);
    return skippingInvalid(followMembership(this.#membership, readLatest, signalOf('endpoints', options)));
  }

  #instances(prefix: string, cache = new Instances()): readonly RegisteredInstance[] {
    this.#membership.ended.throwIfAborted();
    const liveMembers = this.#membership.members().filter(({ state }) => state === 'alive' || state === 'suspect');
    // As in a store, the newest registration of an address wins: the latest entry of the member that started last.
    const entries = liveMembers.flatMap(({ metadata, run: processId }) =>
      Object.entries(metadata)
        .filter(([key]) => key.startsWith(prefix))
        .map(([key, text]) => ({ key: `${processId} ${key}`, text, revision: startTimeOf(processId) }))
        .reverse(),
    );
    return cache.replace(entries).list();
  }
}

function prefixOf(service: string): string {
  return `service/${checkName(service)}/`;
}

/**
 * Extracts the start time from a member's global process id (its `run` field). Using `parseGpid` would pull all address
 * parsing into bundles.
 */
function startTimeOf(processId: string): bigint {
  return BigInt(/:(\d+):[^:]*$/.exec(processId)?.[1] ?? 0);
}

/** A service registration, stored as one entry in this member's metadata. */
class MemberRegistration implements ServiceRegistration {
  readonly #membership: Membership;
  readonly #service: string;
  readonly #key: string;
  #instance: RegisteredInstance;
  readonly #lifetime = new Lifetime('the registration');

  constructor(membership: Membership, service: string, instance: RegisteredInstance) {
    const prefix = prefixOf(service);
    let number = 0;
    while (membership.serviceKeys.has(prefix + number)) number++;
    this.#key = prefix + number;
    membership.serviceKeys.add(this.#key);
    this.#membership = membership;
    this.#service = service;
    this.#instance = instance;
  }

  get instance(): RegisteredInstance {
    return copyInstance(this.#instance);
  }

  get isRegistered(): boolean {
    return (
      !this.#lifetime.isClosed && !this.#membership.ended.aborted && this.#membership.status().self.state === 'alive'
    );
  }

  /**
   * Marks the instance as draining. This cannot exceed the metadata limit, since `isDraining: true` is shorter than
   * `false` in JSON.
   */
  drain(options?: CallOptions): Promise<void> {
    return this.update({ isDraining: true }, options);
  }

  async update(changes: Partial<RegisteredInstance>, options: CallOptions = {}): Promise<void> {
    signalOf('update', options);
    this.#lifetime.requireOpen();
    const instance = checkOwnInstance({ ...this.#instance, ...changes });
    let published: Promise<void>;
    try {
      published = this.#membership.setMetadataEntry(this.#key, JSON.stringify(instance));
    } catch (cause) {
      throw isQuorateError(cause, 'invalid-option') ? tooLargeError(this.#service, cause as InvalidOptionError) : cause;
    }
    this.#instance = instance;
    await published;
  }

  deregister(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    this.#membership.serviceKeys.delete(this.#key);
    try {
      await this.#membership.setMetadataEntry(this.#key, null);
    } catch (error) {
      if (!isQuorateError(error, 'closed')) throw error;
    }
  }

  close(): Promise<void> {
    return this.deregister();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }
}

function tooLargeError(service: string, cause: InvalidOptionError): QuorateError {
  const problem = `the instance of ${JSON.stringify(service)} does not fit into this member's metadata, and must be ${cause.allowed}`;
  return new QuorateError('too-large', `${problem}; give it less metadata, or use a Registry with a store`, { cause });
}
