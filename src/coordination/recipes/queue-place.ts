import { ClosedError, isQuorateError } from '../../core/index.js';
import { pauseInBackground } from '../../waiting/index.js';
import type { Entry } from '../entry.js';
import { SessionLostError } from '../errors.js';
import { leave, Place } from './grant.js';
import { linkAbort } from '../link-abort.js';
import { persist } from '../retry.js';
import type { Session } from '../session.js';
import type { CoordinationStore, Enqueued, Guard } from '../store.js';

/** Where a {@link QueuePlace} is to be. */
export interface QueuePlaceOptions {
  /** What all keys of the queue begin with. */
  readonly prefix: string;
  /** What the key of this place ends with: no other place has it, now or later. */
  readonly name: string;
  /** What the key holds, for people. */
  readonly owner: string;
  readonly isShared: boolean;
  /** Whether its signal aborts when it is released, and not only with its session. */
  readonly abortsOnRelease: boolean;
  readonly session: Session;
  /** Whether it asks again after a temporary refusal of the store. After a lost answer it does in any case. */
  readonly waits: boolean;
}

/** A place in a queue. It becomes a lock when it is its turn. */
export class QueuePlace extends Place {
  override readonly isShared: boolean;
  readonly #cleanUp: () => void;

  constructor(store: CoordinationStore, options: QueuePlaceOptions, guard: Guard, cleanUp: () => void) {
    super(store, options.session, guard);
    this.isShared = options.isShared;
    this.#cleanUp = cleanUp;
  }

  override async release(): Promise<void> {
    await super.release();
    this.#cleanUp();
  }
}

/** A place that another part of its process may give up, while the work under it follows its signal. */
class Office extends QueuePlace {
  readonly #over = new AbortController();
  readonly #unlink = linkAbort(this.#over, [super.signal]);

  override get signal(): AbortSignal {
    return this.#over.signal;
  }

  override release(): Promise<void> {
    const releasing = super.release();
    this.#unlink();
    this.#over.abort(new ClosedError(`the lock ${this.key}`));
    return releasing;
  }
}

/** Takes the last place in a queue, also when answers are lost. Resolves with the entry before it, too; `null` for none. */
export async function takePlace(
  store: CoordinationStore,
  options: QueuePlaceOptions,
  signal: AbortSignal,
): Promise<{ readonly place: QueuePlace; readonly previous: Entry | null }> {
  const { prefix, name, owner, session, waits } = options;
  const key = prefix + name;
  /** Whether a request without an answer may put the key there, also when it was deleted. */
  let mayArrive = false;
  const cleanUp = (): void => {
    if (mayArrive) void deleteLater(store, session, key);
    mayArrive = false;
  };
  const attempt = async (): Promise<Enqueued> => {
    try {
      return await store.enqueue(prefix, name, owner, { session, signal });
    } catch (error) {
      if (!mayArrive || !isQuorateError(error, 'conflict')) {
        mayArrive = true;
        throw error;
      }
    }
    const revision = await findPlace(store, key, signal); // what an earlier attempt has put there
    return { revision, previous: await store.previous(prefix, revision, { signal }) };
  };
  try {
    const { revision, previous } = await persist(
      store.clock,
      signal,
      attempt,
      ({ outcome }) => !waits && outcome === 'failed',
    );
    const Kind = options.abortsOnRelease ? Office : QueuePlace;
    return { place: new Kind(store, options, { key, token: revision }, cleanUp), previous };
  } catch (error) {
    void leave(store, session, key).then(cleanUp);
    throw error;
  }
}

/** Asks the store for the revision of a place. @throws SessionLostError when it is gone */
export async function findPlace(store: CoordinationStore, key: string, signal: AbortSignal): Promise<bigint> {
  const entry = await persist(store.clock, signal, () => store.get(key, { signal }));
  if (entry === null) throw new SessionLostError('the engine has ended it');
  return entry.revision;
}

/** Requests that are under way for longer have surely been lost. */
const LATEST_MS = 60_000;

/** Deletes a key that a late request has put there, so that it does not keep others waiting. */
async function deleteLater(store: CoordinationStore, session: Session, key: string): Promise<void> {
  for (let pauseMs = 200; pauseMs < LATEST_MS && !session.signal.aborted; pauseMs *= 2) {
    await pauseInBackground(store.clock, pauseMs, session.signal);
    await store.delete(key).catch(() => {}); // the next attempt is not far
  }
}
