import { OverloadedError } from '../../../core/errors.ts';
import { asRefusal } from '../../../core/interruption.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { asOneCall, type TrackWrite } from '../../../core/outcome.ts';
import type { Report, Warner } from '../../../core/report.ts';
import { holdProcessUntil } from '../../../core/waiting/index.ts';
import { nullOnError } from '../../../engines/client/errors.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { warnerFor, createStoreReporter, reportUnlessOutage } from '../background.ts';
import { checkName, requireFencing } from '../checks.ts';
import type { Entry } from '../entry.ts';
import type { CoordinationStore } from '../store.ts';
import { retryCall, retryWhenLost, signalOf } from '../waits.ts';
import { deleteTicket, LOCK_FAILED, LockTicket, type Grant } from './grant.ts';
import { takeTicket, type QueueTicket } from './queue-ticket.ts';
import type { OwnerOptions } from './queue.ts';
import { sharedSession, type SharedSession } from './shared-session.ts';

/** Options of {@link NodeNumbers}. A number is held like a lock. */
export interface NodeNumbersOptions extends OwnerOptions {
  /**
   * How many numbers are available; 1 to 65,536. The numbers start at 0.
   *
   * @defaultValue 1024: a Snowflake id has 10 bits for the node number
   */
  readonly count?: number;
}

/** A number that no other process has, until it is released or lost. */
export interface NodeNumber extends Grant {
  readonly number: number;
}

/**
 * The name prefix of tickets, the keys by which competing processes queue for a number. They are stored next to the
 * numbers, so that one listing returns both.
 */
const WAITER_PREFIX = 'wait-';

/**
 * Gives each process a small unique number, the lowest available, for Snowflake ids, shards or ports.
 *
 * A process that was paused may have lost its number: call `requireHeld()` before you create each id. Another process
 * may get a lost or released number soon afterwards. Ids that contain a time then stay unique only if the clocks of the
 * two processes differ by less than the time between the old owner's last id and the new owner's first id. After a
 * crash, that time is about `ttlMs`.
 *
 * Processes that ask concurrently need a few requests each, and together get the lowest numbers. If one of them dies
 * meanwhile, the others skip one number until its `ttlMs` expires, unless no other is free.
 */
export class NodeNumbers {
  readonly #store: CoordinationStore;
  readonly #prefix: string;
  readonly #count: number;
  readonly #ttlMs: number;
  readonly #owner: string;
  readonly #warner: Warner;
  readonly #report: Report;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options: NodeNumbersOptions = {}) {
    const { count = 1024, ttlMs = 15_000, owner = '', unsafe = false } = options;
    checkOptionKeys('NodeNumbers', options, 'count ttlMs owner unsafe onError log');
    requireFencing(store, unsafe);
    this.#store = store;
    this.#warner = warnerFor(store, options);
    this.#prefix = `numbers/${checkName(name)}/`;
    this.#count = checkNumber('count', count, { min: 1, max: 65_536 });
    this.#ttlMs = checkNumber('ttlMs', ttlMs, { min: 1, integer: false });
    this.#owner = owner;
    this.#report = createStoreReporter(store, options, LOCK_FAILED);
  }

  /**
   * Takes the lowest free number, skipping those that processes which asked earlier are about to take. Costs a few
   * requests, even when many processes ask at once; one or two of these requests list the taken numbers.
   *
   * @throws OverloadedError if all numbers are taken
   * @throws QuorateError with code `unavailable` when the engine cannot be reached
   */
  async take(options?: CallOptions): Promise<NodeNumber> {
    const callerSignal = signalOf('take', options, this.#warner);
    const taking = retryWhenLost(this.#store, callerSignal, async () => {
      const session = await sharedSession(this.#store, this.#ttlMs, callerSignal);
      return session.use(callerSignal, (signal) => this.#acquireNumber(session, signal));
    });
    return holdProcessUntil(this.#store.clock, taking).catch((error: unknown) => {
      throw error === callerSignal?.reason ? error : asRefusal(error); // a number ends with its session
    });
  }

  /**
   * Claims a free number. Under contention, each process adds a ticket (a queue entry) to the store, and the nth in the
   * queue tries the nth free number. That avoids collisions without making any process wait for another.
   */
  async #acquireNumber(session: SharedSession, signal: AbortSignal): Promise<NodeNumber> {
    const [store, prefix] = [this.#store, this.#prefix];
    const owner = { store, session, report: this.#report };
    // A unique value, so that this call can recognize its own key if the response to the write is lost.
    const attemptId = session.uniqueName();
    const value = `${this.#owner} ${attemptId}`.trimStart();
    const kind = { isShared: true, abortsOnRelease: false, waits: true, localQueue: undefined };
    const ticketOptions = { ...owner, ...kind, prefix, name: `${WAITER_PREFIX}${attemptId}.`, owner: value };
    let ticket: QueueTicket | undefined;
    try {
      for (;;) {
        const { entries } = await retryCall(store, signal, () => store.list(prefix, { signal }));
        const waitersAhead = this.#countAhead(entries, ticket);
        const number = this.#pickFree(entries, waitersAhead);
        const key = prefix + number;
        const token = ticket === undefined && waitersAhead > 0 ? null : await this.#create(key, value, session, signal);
        if (token !== null) return Object.assign(new LockTicket(owner, { key, token }), { number });
        ticket ??= (await takeTicket(ticketOptions, signal)).ticket;
      }
    } finally {
      void ticket?.release();
    }
  }

  /**
   * Counts the waiters ahead of a ticket that have no number yet. A waiter's ticket and its number key have the same
   * value.
   */
  #countAhead(entries: readonly Entry[], ticket: QueueTicket | undefined): number {
    const waiterPrefix = this.#prefix + WAITER_PREFIX;
    const served = new Set(entries.filter(({ key }) => !key.startsWith(waiterPrefix)).map(({ text }) => text));
    const isAhead = ({ revision, text }: Entry): boolean => revision < (ticket?.token ?? Infinity) && !served.has(text);
    return entries.filter(isAhead).length;
  }

  /**
   * Returns the free number after skipping `skipped` of them. If too few are free, returns the last, since the waiters
   * ahead may be dead.
   */
  #pickFree(entries: readonly Entry[], skipped: number): number {
    const taken = new Set(entries.map(({ key }) => key));
    const free: number[] = [];
    for (let number = 0; number < this.#count && free.length <= skipped; number++)
      if (!taken.has(this.#prefix + number)) free.push(number);
    if (free.length === 0) throw new OverloadedError(`the pool of numbers ${this.#prefix}`, this.#count);
    return free.at(-1)!;
  }

  /** Resolves with the revision of the new key, or with null when another process has it. */
  async #create(key: string, value: string, session: SharedSession, signal: AbortSignal): Promise<bigint | null> {
    const store = this.#store;
    try {
      const attempt = async (write: TrackWrite): Promise<bigint | null> => {
        const revision = await nullOnError(
          'conflict',
          write(store.put(key, value, { ifRevision: 0n, session: session.inStore, signal })),
        );
        if (revision !== null) return revision;
        const entry = await store.get(key, { signal }); // perhaps an earlier attempt, whose answer was lost
        return entry?.text === value ? entry.revision : null;
      };
      return await asOneCall(signal, (write) => retryCall(store, signal, () => attempt(write)));
    } catch (error) {
      void this.#cleanUpAttempt(key, value, session);
      throw error;
    }
  }

  /** Deletes the key if an unanswered attempt created it. */
  async #cleanUpAttempt(key: string, value: string, session: SharedSession): Promise<void> {
    const owner = { store: this.#store, session, report: this.#report };
    const entry = await owner.store.get(key).catch(reportUnlessOutage(owner.report));
    if (entry?.text === value) await deleteTicket(owner, key, entry.revision);
  }
}
