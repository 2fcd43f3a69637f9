import { isTemporary, meaningOf } from '../../../base/core/error-meaning.js';
import { ClosedError, isQuorateError } from '../../../base/core/errors.js';
import { backOffMs, linkAbort, pauseInBackground } from '../../../base/waiting/index.js';
import { randomOf, unlessAway } from '../background.js';
import type { Entry } from '../entry.js';
import { SessionLostError } from '../errors.js';
import type { CoordinationStore, Enqueued, Guard } from '../store.js';
import { retryCall } from '../waits.js';
import { leave, Place, type Owner } from './grant.js';
import type { LocalLine } from './local-line.js';

/** Where a {@link QueuePlace} is to be. */
export interface QueuePlaceOptions extends Owner {
  /** What all keys of the queue begin with. */
  readonly prefix: string;
  /** What the key of this place ends with: no other place has it, now or later. */
  readonly name: string;
  /** What the key holds, for people. */
  readonly owner: string;
  readonly isShared: boolean;
  /** Whether its signal aborts when it is released, and not only with its session. */
  readonly abortsOnRelease: boolean;
  /** Whether it asks again after a temporary refusal of the store. After a lost answer it does in any case. */
  readonly waits: boolean;
  /** The calls of this process that wait behind this one. */
  readonly line: LocalLine | undefined;
}

/** A place in a queue. It becomes a lock when it is its turn. */
export class QueuePlace extends Place {
  override readonly isShared: boolean;
  readonly #cleanUp: () => void;

  constructor(options: QueuePlaceOptions, guard: Guard, cleanUp: () => void) {
    super(options, guard);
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
  options: QueuePlaceOptions,
  signal: AbortSignal,
): Promise<{ readonly place: QueuePlace; readonly previous: Entry | null }> {
  const { store, prefix, name, owner, session, waits, line } = options;
  const key = prefix + name;
  /** Whether a request without an answer may put the key there, also when it was deleted. */
  let mayArrive = false;
  const cleanUp = (): void => {
    if (mayArrive) void deleteLater(options, key);
    mayArrive = false;
  };
  const attempt = async (): Promise<Enqueued> => {
    try {
      return await store.enqueue(prefix, name, owner, { session, signal });
    } catch (error) {
      if (!mayArrive || !isQuorateError(error, 'conflict')) {
        mayArrive = true;
        if (!signal.aborted) line?.note(error);
        throw error;
      }
    }
    const revision = await findPlace(store, key, signal); // what an earlier attempt has put there
    return { revision, previous: await store.previous(prefix, revision, { signal }) };
  };
  try {
    const { revision, previous } = await retryCall(
      store,
      signal,
      attempt,
      (error) => isTemporary(error) && (waits || meaningOf(error).outcome === 'unknown'),
    );
    line?.note();
    const Kind = options.abortsOnRelease ? Office : QueuePlace;
    return { place: new Kind(options, { key, token: revision }, cleanUp), previous };
  } catch (error) {
    void leave(options, key).then(cleanUp);
    throw error;
  }
}

/** Asks the store for the revision of a place. @throws SessionLostError when it is gone */
export async function findPlace(store: CoordinationStore, key: string, signal: AbortSignal): Promise<bigint> {
  const entry = await retryCall(store, signal, () => store.get(key, { signal }));
  if (entry === null) throw new SessionLostError('the engine has ended it');
  return entry.revision;
}

/** Nine of these pauses take one to two minutes. Requests that are under way for longer have surely been lost. */
const LATE = { backoffMs: 250, maxBackoffMs: Infinity, times: 9 };

/** Deletes a key that a late request has put there, so that it does not keep others waiting. */
async function deleteLater({ store, session, report }: Owner, key: string): Promise<void> {
  for (let times = 1; times <= LATE.times && !session.signal.aborted; times++) {
    await pauseInBackground(store.clock, backOffMs(LATE, times, randomOf(store)), session.signal);
    await store.delete(key).catch(unlessAway(report));
  }
}
