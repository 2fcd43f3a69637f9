import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { throwIfInterrupted } from '../../../core/interruption.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import type { Report, Warner } from '../../../core/report.ts';
import {
  linkAbort,
  onAbort,
  sleepInBackground,
  retryForever,
  unlessAborted,
  holdProcessUntil,
  withAnySignal,
  Lifetime,
} from '../../../core/waiting/index.ts';
import { PeerWaits } from '../../../host/members/peer-waits.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { reportUnlessOutage } from '../background.ts';
import { checkValue } from '../checks.ts';
import { internalsOf } from '../internals.ts';
import type { Session } from '../session.ts';
import type { CoordinationStore } from '../store.ts';
import { backgroundRetryOptions, retryWatch, retryWhenLost } from '../waits.ts';
import { checkOwnInstance, copyInstance, type RegisteredInstance, type ServiceInstance } from './service-instance.ts';

/** How long a watch that compares listings needs to read a change, after it has learned that there is one. */
const LISTING_MS = 250;
/** The longest time that `deregister` waits for such watches, so that a long `pollMs` does not hold up a shutdown. */
const MAX_NOTICE_MS = 5000;

/** Options of {@link Registration.open}. */
interface RegistrationOptions {
  readonly warner: Warner;
  /** The key prefix of the service. */
  readonly prefix: string;
  readonly ttlMs: number;
  readonly onError: Report;
}

/**
 * An instance's entry in a registry, kept for as long as its process lives. The instance registers again automatically
 * if its session is lost or its key is deleted, so others find it after each outage of the store.
 */
export class Registration implements AsyncDisposable {
  readonly #store: CoordinationStore;
  readonly #options: RegistrationOptions;
  /** Aborts when the instance deregisters, the store closes, or the caller gives up on registering. */
  readonly #shutdown = new AbortController();
  /** Resolves when the instance or its stored state changes. */
  #nextChange = Promise.withResolvers<void>();
  #instance: RegisteredInstance;
  /** The instance as last written, or `null` if it is not in the store. */
  #writtenInstance: RegisteredInstance | null = null;
  /** When the store first had the instance as draining; `null` if it does not have it so. */
  #drainingSince: number | null = null;
  /** A dedicated session, so that closing it leaves no key behind, even from a delayed write. */
  #session: Session | null = null;
  readonly #lifetime = new Lifetime('the registration');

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
    const registration = new Registration(store, checkOwnInstance(instance, options.warner), options);
    const unlink = linkAbort(registration.#shutdown, [signal]);
    try {
      const { signal: shutdown } = registration.#shutdown;
      // A store that has never answered may have a wrong address, which no session or watch would report.
      const report: Report = (error) => void (store.hasAnswered === false && options.onError(error));
      const write = (): Promise<void> => retryWatch(store, shutdown, report, () => registration.#write());
      await holdProcessUntil(store.clock, retryWhenLost(store, shutdown, write));
      void registration.#syncLoop();
      void registration.#checkLoop();
      return registration;
    } catch (error) {
      await registration.deregister();
      throw error;
    } finally {
      unlink();
    }
  }

  /** The instance as other processes see it. */
  get instance(): RegisteredInstance {
    return copyInstance(this.#instance);
  }

  /** Whether the instance is in the store now, as far as this process knows. */
  get isRegistered(): boolean {
    return this.#writtenInstance !== null && this.#session?.signal.aborted === false;
  }

  /**
   * Changes the registered instance, and resolves once the store has the change, waiting through any outage. Aborting
   * the signal ends the wait but does not cancel the change. Each given field is replaced, `metadata` as a whole.
   * `isDraining: false` undoes a drain.
   *
   * @throws InvalidOptionError; QuorateError with code `too-large`; ClosedError
   */
  async update(changes: Partial<RegisteredInstance>, options: CallOptions = {}): Promise<void> {
    const { signal } = checkOptionKeys('update', options, 'signal', this.#options.warner);
    throwIfInterrupted(this.#shutdown.signal);
    const instance = checkOwnInstance({ ...this.#instance, ...changes }, this.#options.warner);
    checkValue(this.#store, JSON.stringify(instance));
    this.#instance = instance;
    this.#notifyChange();
    // Waiting for the latest state is enough, since later changes include this one.
    const written = withAnySignal([signal, this.#shutdown.signal], (combined) =>
      this.#waitForState({ isWritten: true }, combined),
    );
    await holdProcessUntil(this.#store.clock, written);
  }

  /**
   * Asks other processes to send no new requests. To shut down: drain, wait until the others have noticed and open
   * requests are answered, then deregister.
   */
  drain(options?: CallOptions): Promise<void> {
    return this.update({ isDraining: true }, options);
  }

  /**
   * Waits until the stored instance is up to date, or out of date if `isWritten` is `false`.
   *
   * @throws the reason of the signal
   */
  async #waitForState({ isWritten }: { readonly isWritten: boolean }, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    while ((this.isRegistered && this.#writtenInstance === this.#instance) !== isWritten) {
      await unlessAborted(this.#nextChange.promise, signal);
    }
  }

  #notifyChange(): void {
    this.#nextChange.resolve();
    this.#nextChange = Promise.withResolvers<void>();
  }

  /** Rewrites the instance whenever it changes or the session is lost. */
  async #syncLoop(): Promise<void> {
    const { signal } = this.#shutdown;
    const unlink = linkAbort(this.#shutdown, [internalsOf(this.#store).closed.signal]);
    const write = async (): Promise<void> => {
      await this.#waitForState({ isWritten: false }, signal);
      await this.#write();
    };
    try {
      for (;;) await retryForever(backgroundRetryOptions(this.#store, signal), write, this.#options.onError);
    } catch (error) {
      this.#shutdown.abort(error); // the instance has deregistered, or the store is closed
      unlink();
    }
  }

  /** Checks once per `ttlMs` that the key exists, because session renewals succeed even if it was deleted. */
  async #checkLoop(): Promise<void> {
    const { signal } = this.#shutdown;
    while (!signal.aborted) {
      await sleepInBackground(this.#store.clock, this.#options.ttlMs, signal);
      try {
        const [key, written] = [this.#keyOf(this.#session!), this.#writtenInstance];
        if ((await this.#store.get(key, { signal })) !== null || written === null || !this.isRegistered) continue;
        this.#writtenInstance = null;
        this.#notifyChange();
        this.#options.onError(new QuorateError('not-found', `the key ${key} of a registered instance was deleted`));
      } catch (error) {
        if (signal.aborted || isQuorateError(error, 'closed')) return;
        reportUnlessOutage(this.#options.onError)(error);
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
    await this.#store.put(key, JSON.stringify(instance), { session, signal: this.#shutdown.signal });
    this.#writtenInstance = instance;
    this.#drainingSince = instance.isDraining ? (this.#drainingSince ?? this.#store.clock.now()) : null;
    this.#notifyChange();
  }

  async #openSession(): Promise<Session> {
    if (this.#session?.signal.aborted === false) return this.#session;
    this.#writtenInstance = null;
    const { signal } = this.#shutdown;
    const { ttlMs, onError: report } = this.#options;
    const session = await this.#store.openSession({ ttlMs, signal, onError: report });
    this.#session = session;
    onAbort(session.signal, () => this.#notifyChange());
    if (signal.aborted) await session.close();
    signal.throwIfAborted();
    return session;
  }

  /**
   * Removes the instance from the registry. Calling it twice is harmless. If the store's `caps.watch` is `poll`, the
   * instance first stays as draining for a quarter of a second, or that much longer than `pollMs` on a store without
   * change notifications, so that clients can tell it from a crash.
   */
  deregister(): Promise<void> {
    return this.#lifetime.close(() => this.#close());
  }

  async #close(): Promise<void> {
    this.#shutdown.abort(this.#lifetime.signal.reason);
    const session = this.#session;
    if (session === null) return;
    if (this.isRegistered && this.#drainingSince === null) await this.#markDraining(session);
    await this.#waitForWatches(session);
    await session.close();
  }

  /**
   * Marks the instance as draining just before it deregisters, so that load balancers drop it at once. They keep an
   * instance that disappears without draining for a grace period.
   */
  async #markDraining(session: Session): Promise<void> {
    const key = this.#keyOf(session);
    const value = JSON.stringify({ ...this.#instance, isDraining: true });
    await this.#store
      .put(key, value, { session, signal: session.signal })
      .then(() => (this.#drainingSince = this.#store.clock.now()), reportUnlessOutage(this.#options.onError));
  }

  /** Leaves the draining mark in the store for long enough that watches do not merge it with the deletion. */
  async #waitForWatches({ signal }: Session): Promise<void> {
    const { caps, clock, watchDelayMs = 0 } = this.#store;
    if (caps.watch === 'push' || this.#drainingSince === null) return;
    const ms = this.#drainingSince + Math.min(watchDelayMs + LISTING_MS, MAX_NOTICE_MS) - clock.now();
    const isOver = (): boolean => signal.aborted;
    if (ms > 0) await new PeerWaits(clock, LISTING_MS / 5).untilOrTimeout(isOver, () => {}, ms);
  }

  /** Like {@link Registration.deregister}. */
  close(): Promise<void> {
    return this.deregister();
  }

  /** Like {@link Registration.deregister}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }
}
