/**
 * Creates tickets, the keys that represent waiters in a lock's queue. If a request gets no response, the key that it
 * may have created is recovered or deleted, so that it cannot block the queue.
 */
import { isTemporary, meaningOf } from '../../../core/error-meaning.ts';
import { ClosedError, isQuorateError } from '../../../core/errors.ts';
import { asInterruption, asRefusal } from '../../../core/interruption.ts';
import { backOffMs, linkAbort, sleepInBackground } from '../../../core/waiting/index.ts';
import { reportUnlessOutage } from '../background.ts';
import type { Entry } from '../entry.ts';
import { SessionLostError } from '../errors.ts';
import { internalsOf } from '../internals.ts';
import type { CoordinationStore, Enqueued, Guard } from '../store.ts';
import { retryCall } from '../waits.ts';
import { deleteTicket, LockTicket, type TicketOwner } from './grant.ts';
import type { LocalLockQueue } from './local-queue.ts';

/** Options of {@link takeTicket}. */
export interface QueueTicketOptions extends TicketOwner {
  /** The prefix of all keys of the queue. */
  readonly prefix: string;
  /** The suffix of the ticket's key. It is unique and never reused. */
  readonly name: string;
  /** The key's value: a human-readable label. */
  readonly owner: string;
  readonly isShared: boolean;
  /** Whether the ticket's signal also aborts on release, and not only when its session ends. */
  readonly abortsOnRelease: boolean;
  /** Whether to retry after the store temporarily rejects the request. A lost response is always retried. */
  readonly waits: boolean;
  /**
   * The other calls of this process that wait for the same lock. Store errors are recorded on them, so that their
   * timeout errors can mention an outage.
   */
  readonly localQueue: LocalLockQueue | undefined;
}

/** A ticket in a lock's queue. It becomes the grant when its turn comes. */
export class QueueTicket extends LockTicket {
  override readonly isShared: boolean;
  readonly #cleanUp: () => void;

  constructor(options: QueueTicketOptions, guard: Guard, cleanUp: () => void) {
    super(options, guard);
    this.isShared = options.isShared;
    this.#cleanUp = cleanUp;
  }

  override async release(): Promise<void> {
    await super.release();
    this.#cleanUp();
  }
}

/** A ticket whose signal aborts on release, so that a leader's work stops when other code in the process resigns. */
class LeadershipTicket extends QueueTicket {
  readonly #ended = new AbortController();
  readonly #unlink = linkAbort(this.#ended, [super.signal]);

  override get signal(): AbortSignal {
    return this.#ended.signal;
  }

  override release(): Promise<void> {
    const releasing = super.release();
    this.#unlink();
    this.#ended.abort(asInterruption(new ClosedError(`the lock ${this.key}`)));
    return releasing;
  }
}

/**
 * Adds a ticket to the end of a queue, tolerating lost responses. Also returns the preceding entry, or `null` if there
 * is none.
 */
export async function takeTicket(
  options: QueueTicketOptions,
  signal: AbortSignal,
): Promise<{ readonly ticket: QueueTicket; readonly previous: Entry | null }> {
  const { store, prefix, name, owner, session, waits, localQueue } = options;
  const key = prefix + name;
  /** Whether a failed request may have created the key. */
  let mayExist = false;
  /** Whether an unanswered request may still create the key, even after it has been deleted. */
  let mayBeInFlight = false;
  const cleanUp = (): void => {
    if (mayBeInFlight) void deleteLater(options, key);
    mayBeInFlight = false;
  };
  const attempt = async (): Promise<Enqueued> => {
    try {
      return await store.enqueue(prefix, name, owner, { session: session.inStore, signal });
    } catch (error) {
      if (!mayExist || !isQuorateError(error, 'conflict')) {
        mayBeInFlight ||= signal.aborted || !isAnswer(error);
        mayExist ||= mayBeInFlight || meaningOf(error).outcome === 'unknown';
        if (!signal.aborted) localQueue?.recordOutcome(error);
        throw asRefusal(error); // a ticket that was written is deleted below
      }
    }
    const revision = await readTicketRevision(store, key, signal); // an earlier attempt created the key
    return { revision, previous: await store.previous(prefix, revision, { signal }) };
  };
  try {
    const { revision, previous } = await retryCall(
      store,
      signal,
      attempt,
      (error) => isTemporary(error) && (waits || meaningOf(error).outcome === 'unknown'),
    );
    localQueue?.recordOutcome();
    const TicketClass = options.abortsOnRelease ? LeadershipTicket : QueueTicket;
    return { ticket: new TicketClass(options, { key, token: revision }, cleanUp), previous };
  } catch (error) {
    if (mayExist) void deleteTicket(options, key).then(cleanUp); // a refused request has left no key
    throw error;
  }
}

/**
 * Whether an error proves that its request has ended. An outage does not, whatever its outcome, because a custom engine
 * may leave that at its default.
 */
function isAnswer(error: unknown): boolean {
  if (!isQuorateError(error)) return false;
  return error.outcome === 'failed'
    ? error.code === 'overloaded' || !isTemporary(error)
    : error.code === 'unauthorized'; // a script may be denied midway
}

/** Reads a ticket's revision from the store. @throws SessionLostError if the ticket is gone */
export async function readTicketRevision(store: CoordinationStore, key: string, signal: AbortSignal): Promise<bigint> {
  const entry = await retryCall(store, signal, () => store.get(key, { signal }));
  if (entry === null) throw new SessionLostError('the engine has ended it');
  return entry.revision;
}

/**
 * The backoff between the repeated deletions in `deleteLater`. All rounds together take one to two minutes, after which
 * a delayed request is assumed never to arrive.
 */
const CLEANUP_BACKOFF = { backoffMs: 250, maxBackoffMs: Infinity, times: 9 };

/** Keeps deleting a key that a delayed request may still create, so that it cannot block other waiters. */
async function deleteLater({ store, session, report }: TicketOwner, key: string): Promise<void> {
  for (let round = 1; round <= CLEANUP_BACKOFF.times && !session.signal.aborted; round++) {
    await sleepInBackground(store.clock, backOffMs(CLEANUP_BACKOFF, round, internalsOf(store).random), session.signal);
    await store.delete(key).catch(reportUnlessOutage(report));
  }
}
