import { ClosedError, isQuorateError } from '../../core/index.js';
import type { CallOptions } from '../../host/index.js';
import { holdProcess, onAbort, pauseInBackground, withAnySignal } from '../../waiting/index.js';
import { checkValue } from '../checks.js';
import { Condition } from './condition.js';
import { insist, persist } from '../retry.js';
import { checkOwnInstance, type RegisteredInstance, type ServiceInstance } from './service-instance.js';
import type { Session } from '../session.js';
import type { CoordinationStore } from '../store.js';

/** What {@link Registration} is made with. */
interface RegistrationOptions {
  /** What the keys of the service begin with. */
  readonly prefix: string;
  readonly ttlMs: number;
  readonly onError: (error: unknown) => void;
}

/**
 * An instance in a registry, for as long as its process lives. It registers again by itself when its session was lost or its key
 * deleted, so others find it after each outage of the store.
 */
export class Registration implements AsyncDisposable {
  readonly #store: CoordinationStore;
  readonly #options: RegistrationOptions;
  readonly #over = new AbortController();
  /** Changes when the instance, or what the store has of it, does. */
  readonly #condition = new Condition();
  #instance: RegisteredInstance;
  /** What the store has. */
  #written: RegisteredInstance | null = null;
  /** Of its own, so that nothing of it is left when it ends, not even by a write that comes late. */
  #session: Session | null = null;
  #closing: Promise<void> | null = null;

  private constructor(store: CoordinationStore, instance: RegisteredInstance, options: RegistrationOptions) {
    this.#store = store;
    this.#options = options;
    this.#instance = instance;
  }

  /** Registers an instance, and keeps it registered. */
  static async open(
    store: CoordinationStore,
    instance: ServiceInstance,
    options: RegistrationOptions,
    signal: AbortSignal | undefined,
  ): Promise<Registration> {
    const registration = new Registration(store, checkOwnInstance(instance), options);
    const release = holdProcess(store.clock);
    const unwatch = signal && onAbort(signal, () => registration.#over.abort(signal.reason));
    try {
      await persist(store.clock, registration.#over.signal, () => registration.#write());
      void registration.#keep();
      void registration.#check();
      return registration;
    } catch (error) {
      await registration.deregister();
      throw error;
    } finally {
      unwatch?.();
      release();
    }
  }

  /** What others are told. */
  get instance(): RegisteredInstance {
    return this.#instance;
  }

  /** Whether the store has it now, as far as this process knows. */
  get isRegistered(): boolean {
    return this.#written !== null && this.#session?.signal.aborted === false;
  }

  /**
   * Changes what others are told, and resolves once the store has it: after an outage, if there is one. The change is made also when the
   * signal ends the waiting. Each field that is given is replaced, `metadata` as a whole. `isDraining: false` undoes a drain.
   *
   * @throws InvalidOptionError; QuorateError with code `too-large`; ClosedError
   */
  async update(changes: Partial<RegisteredInstance>, options?: CallOptions): Promise<void> {
    await this.#change({ ...this.#instance, ...changes }, options);
  }

  /**
   * Tells others to send nothing new. Before a process ends: drain, wait until others know and requests under way are answered, then
   * deregister.
   */
  async drain(options?: CallOptions): Promise<void> {
    await this.#change({ ...this.#instance, isDraining: true }, options);
  }

  async #change(to: RegisteredInstance, { signal }: CallOptions = {}): Promise<void> {
    this.#over.signal.throwIfAborted();
    const instance = checkOwnInstance(to);
    checkValue(this.#store, JSON.stringify(instance));
    this.#instance = instance;
    this.#condition.changed();
    const over = this.#over.signal;
    const release = holdProcess(this.#store.clock);
    try {
      // Later changes have this one in them.
      const isWritten = (): boolean => this.isRegistered && this.#written === this.#instance;
      await withAnySignal([signal, over], (either) => this.#condition.until(isWritten, either));
    } finally {
      release();
    }
  }

  /** Writes what has changed, and everything after the session was lost. */
  async #keep(): Promise<void> {
    const { signal } = this.#over;
    const write = async (): Promise<void> => {
      await this.#condition.until(() => !this.isRegistered || this.#written !== this.#instance, signal);
      await this.#write();
    };
    try {
      for (;;) await insist(this.#store.clock, signal, this.#options.onError, write);
    } catch {
      // It has deregistered, or the store is closed.
    }
  }

  /** Looks for its key once in `ttlMs`: renewals succeed also when that was deleted. */
  async #check(): Promise<void> {
    const { signal } = this.#over;
    while (!signal.aborted) {
      await pauseInBackground(this.#store.clock, this.#options.ttlMs, signal);
      try {
        if ((await this.#store.get(this.#keyOf(this.#session!), { signal })) !== null) continue;
        this.#written = null;
        this.#condition.changed();
      } catch (error) {
        if (isQuorateError(error, 'closed')) return;
      }
    }
  }

  #keyOf(session: Session): string {
    return this.#options.prefix + encodeURIComponent(session.id);
  }

  async #write(): Promise<void> {
    const session = await this.#openSession();
    const instance = this.#instance;
    const key = this.#keyOf(session);
    await this.#store.put(key, JSON.stringify(instance), { session, signal: this.#over.signal });
    this.#written = instance;
    this.#condition.changed();
  }

  async #openSession(): Promise<Session> {
    if (this.#session?.signal.aborted === false) return this.#session;
    this.#written = null;
    const { signal } = this.#over;
    const session = await this.#store.openSession({ ttlMs: this.#options.ttlMs, signal });
    this.#session = session;
    onAbort(session.signal, () => this.#condition.changed());
    if (signal.aborted) await session.close();
    signal.throwIfAborted();
    return session;
  }

  /** Takes it out of the registry. Calling it twice is harmless. */
  deregister(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    this.#over.abort(new ClosedError('the registration'));
    const session = this.#session;
    if (session === null) return;
    if (this.isRegistered && !this.#instance.isDraining) await this.#sayGoodbye(session);
    await session.close();
  }

  /** Tells that it leaves on purpose: who is only gone stays in the lists of balancers for a while. */
  async #sayGoodbye(session: Session): Promise<void> {
    const key = this.#keyOf(session);
    const value = JSON.stringify({ ...this.#instance, isDraining: true });
    await this.#store.put(key, value, { session, signal: session.signal }).catch(() => {});
  }

  /** As {@link Registration.deregister}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }
}
