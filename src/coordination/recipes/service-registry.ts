import type { Endpoint } from '../../health/index.js';
import type { CallOptions } from '../../host/index.js';
import type { RegisteredInstance, ServiceInstance } from './service-instance.js';

/** What `Registry` and `MemberRegistry` have in common: for programs that work with either. */
export interface ServiceRegistry {
  /** Registers an instance of a service, for as long as its process lives. @throws InvalidOptionError */
  register(service: string, instance: ServiceInstance, options?: CallOptions): Promise<ServiceRegistration>;
  /** The instances of a service, by address. */
  list(service: string, options?: CallOptions): Promise<readonly RegisteredInstance[]>;
  /** Yields all instances of a service, and again after each change. */
  watch(service: string, options?: CallOptions): AsyncIterableIterator<readonly RegisteredInstance[]>;
  /** The instances of a service as servers for balancers, `balancedFetch` and `rpcClient`. Those that drain have weight 0. */
  endpoints(service: string, options?: CallOptions): AsyncIterableIterator<readonly Endpoint[]>;
}

/** An instance in a {@link ServiceRegistry}. Disposing of it deregisters it. */
export interface ServiceRegistration extends AsyncDisposable {
  /** What others are told. */
  readonly instance: RegisteredInstance;
  /** Whether others can find it now, as far as this process knows. */
  readonly isRegistered: boolean;
  /**
   * Changes what others are told. Each field that is given is replaced, `metadata` as a whole. `isDraining: false` undoes a drain.
   *
   * @throws InvalidOptionError; QuorateError with code `too-large`; ClosedError
   */
  update(changes: Partial<RegisteredInstance>, options?: CallOptions): Promise<void>;
  /** Tells others to send nothing new. @throws ClosedError */
  drain(options?: CallOptions): Promise<void>;
  /** Takes it out of the registry. Calling it twice is harmless. */
  deregister(): Promise<void>;
}
