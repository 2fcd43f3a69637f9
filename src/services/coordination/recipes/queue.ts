import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { asRefusal } from '../../../core/interruption.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import type { Report, ReportOptions, Warner } from '../../../core/report.ts';
import { holdProcess, observeOrigin } from '../../../core/waiting/index.ts';
import { warnerFor, createStoreReporter } from '../background.ts';
import { requireFencing } from '../checks.ts';
import type { Entry } from '../entry.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore, Guard } from '../store.ts';
import { retryWhenLost } from '../waits.ts';
import { LOCK_FAILED } from './grant.ts';
import { LocalLockQueue } from './local-queue.ts';
import { takeTicket, type QueueTicket } from './queue-ticket.ts';
import { awaitSession, sharedSession, type SharedSession } from './shared-session.ts';

/**
 * Options of locks, elections and other primitives with a queue of waiters. `onError` or `log` receives the loss of a
 * lock. If neither is set, the loss is reported like the store's own errors.
 */
export interface OwnerOptions extends ReportOptions {
  /**
   * How long the lock stays held after its owner stops responding, in milliseconds. Others wait this long after a
   * crash. Locks with the same store and `ttlMs` share one session: they are renewed and lost together.
   *
   * @defaultValue 15,000: longer than usual process pauses, and still an acceptable wait
   */
  readonly ttlMs?: number;
  /** A label for this process, shown to people who inspect the store. @defaultValue `''` */
  readonly owner?: string;
  /**
   * Allows an engine without fencing tokens, where a lock can have two owners after a failover. Use it only for locks
   * that merely avoid duplicate work.
   *
   * @defaultValue `false`: such an engine is refused
   */
  readonly unsafe?: boolean;
}

/**
 * Checks that the options are an object with only known keys.
 *
 * @throws InvalidOptionError; QuorateError with code `unknown-option`
 */
export function checkOwnerOptions(call: string, options: OwnerOptions = {}): OwnerOptions {
  return checkOptionKeys(call, options, 'ttlMs owner unsafe onError log');
}

/** The holder of a lock, or the leader of an election. */
export interface Holder extends Guard {
  /** The holder's `owner` option. */
  readonly owner: string;
}

/** A newly created ticket, with the context needed to wait for its turn. */
export interface QueuePosition {
  /** The ticket: this call's entry in the queue. */
  readonly place: QueueTicket;
  /** The session that owns the ticket. */
  readonly session: SharedSession;
  /** The entry directly ahead of the ticket, or `null` if there is none. */
  readonly previous: Entry | null;
  /** Aborts when the wait is cancelled or the ticket is lost. */
  readonly signal: AbortSignal;
}

/** The kind of ticket to create in a queue. */
export interface TicketKind {
  /** The prefix of the ticket's name. @defaultValue `''` */
  readonly group?: string;
  /** See `isShared` of `Grant`. @defaultValue `false` */
  readonly isShared?: boolean;
  /** Whether the ticket's signal also aborts on release. @defaultValue `false` */
  readonly abortsOnRelease?: boolean;
}

/** Options of {@link Queue.join}. */
interface JoinOptions extends TicketKind {
  /** Whether to wait while the store is unavailable. @defaultValue `false`: only a lost response is retried */
  readonly waits?: boolean;
  /** Whether to queue behind this process's earlier calls before creating a ticket. @defaultValue `false` */
  readonly queuesLocally?: boolean;
  /** Called with the ticket's key before the key is written. @defaultValue none */
  readonly onKey?: (key: string) => void;
}

/**
 * A queue of waiters in a store. Each waiter has a ticket, which is a key attached to the waiter's session. Tickets are
 * ordered by creation, and last as long as their owners live.
 */
export class Queue {
  readonly store: CoordinationStore;
  /** The prefix of all keys of the queue. */
  readonly prefix: string;
  readonly report: Report;
  readonly warner: Warner;
  readonly #ttlMs: number;
  readonly #owner: string;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, prefix: string, options: OwnerOptions) {
    const { ttlMs = 15_000, owner = '', unsafe = false } = options;
    requireFencing(store, unsafe);
    this.store = store;
    this.warner = warnerFor(store, options);
    this.prefix = prefix;
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 1, integer: false });
    this.#owner = owner;
    this.report = createStoreReporter(store, options, LOCK_FAILED);
    observeOrigin(store.clock, () => `the holder of ${prefix.slice(0, -1)}`);
  }

  /** Joins the end of the queue and runs `action`. Leaves the queue if `action` fails. */
  join<Result>(
    action: (position: QueuePosition) => Promise<Result>,
    callerSignal?: AbortSignal,
    options: JoinOptions = {},
  ): Promise<Result> {
    return this.inSession(options.waits ?? false, callerSignal, (signal, session) => {
      if (options.queuesLocally !== true) return this.#runWithTicket(action, { session, signal }, options);
      const localQueue = LocalLockQueue.of(internalsOf(this.store).lockQueues, this.prefix);
      const run = (signal: AbortSignal): Promise<Result> =>
        this.#runWithTicket(action, { session, signal, localQueue }, options);
      const kind = callerSignal === undefined ? undefined : `${session.inStore.id} ${this.kindOf(options)}`;
      return localQueue.enter(options.isShared ?? false, signal, run, kind);
    });
  }

  /**
   * Like `join`, for calls that do not wait: resolves with the ticket if `isGranted`, and otherwise with `null`. Check
   * first that the lock looks free, because even a refused call briefly has a ticket, which can cause other calls to be
   * refused.
   */
  tryJoin(
    isGranted: (position: QueuePosition) => Promise<boolean>,
    signal: AbortSignal | undefined,
    kind: TicketKind,
    onRefused: () => void,
  ): Promise<QueueTicket | null> {
    const take = async (position: QueuePosition): Promise<QueueTicket | null> => {
      if (await isGranted(position)) return position.place;
      onRefused();
      await position.place.release();
      return null;
    };
    return this.join(take, signal, kind);
  }

  /** Opens the session as `join` does, and runs `action` with a signal that also aborts when the session ends. */
  async inSession<Result>(
    waits: boolean,
    callerSignal: AbortSignal | undefined,
    action: (signal: AbortSignal, session: SharedSession) => Promise<Result>,
  ): Promise<Result> {
    const release = holdProcess(this.store.clock);
    try {
      const session = await this.#openSession(waits, callerSignal);
      return await session.use(callerSignal, (signal) => action(signal, session));
    } catch (error) {
      // The ticket of an interrupted attempt is deleted, or ends with its session.
      throw error === callerSignal?.reason ? error : asRefusal(error);
    } finally {
      release();
    }
  }

  /** Returns a string that is equal for calls whose tickets are interchangeable. */
  kindOf({ group = '' }: TicketKind): string {
    return JSON.stringify([this.prefix, group, this.#ttlMs, this.#owner]);
  }

  async #runWithTicket<Result>(
    action: (position: QueuePosition) => Promise<Result>,
    {
      session,
      signal,
      localQueue,
    }: { readonly session: SharedSession; readonly signal: AbortSignal; readonly localQueue?: LocalLockQueue },
    { group = '', isShared = false, abortsOnRelease = false, waits = false, onKey }: JoinOptions,
  ): Promise<Result> {
    const { store, prefix, report } = this;
    signal.throwIfAborted();
    // The trailing dot keeps any name from being a prefix of another, so a watch on one ticket sees no others.
    const name = `${group}${session.uniqueName()}.`;
    onKey?.(prefix + name);
    const owner = this.#owner;
    const options = { store, report, prefix, name, owner, isShared, abortsOnRelease, session, waits, localQueue };
    const { ticket, previous } = await takeTicket(options, signal);
    try {
      return await action({ place: ticket, session, previous, signal });
    } catch (error) {
      void ticket.release();
      throw error;
    }
  }

  async #openSession(waits: boolean, signal: AbortSignal | undefined): Promise<SharedSession> {
    try {
      return await (waits ? awaitSession : sharedSession)(this.store, this.#ttlMs, signal);
    } catch (error) {
      if (!isQuorateError(error, 'timeout') || signal?.aborted === true) throw error;
      throw new QuorateError('timeout', `the lock ${this.prefix} was not acquired: ${error.message}`, { cause: error });
    }
  }

  /**
   * Like `join`, for long waits: waits through outages of the store, and rejoins at the end of the queue if the ticket
   * is lost.
   *
   * @throws QuorateError with code `unavailable` or `timeout` when the store has never answered
   */
  async wait(
    action: (position: QueuePosition) => Promise<QueueTicket>,
    signal?: AbortSignal,
    kind?: TicketKind,
  ): Promise<QueueTicket> {
    const ticket = await retryWhenLost(this.store, signal, () =>
      this.join(action, signal, { ...kind, waits: true, queuesLocally: true }),
    );
    ticket.setReporter(this.report);
    return ticket;
  }

  /** Returns the owner of the first ticket, or `null` if the queue is empty. */
  async first(signal?: AbortSignal): Promise<Holder | null> {
    return (await this.holders(signal)).at(-1) ?? null;
  }

  /** Returns the owners of all tickets, from the last to the first. */
  async holders(signal?: AbortSignal): Promise<Holder[]> {
    const { entries } = await this.store.list(this.prefix, { signal });
    const holders = entries.map(({ key, revision, text }) => ({ key, token: revision, owner: text }));
    return holders.sort((a, b) => (a.token > b.token ? -1 : 1));
  }
}
