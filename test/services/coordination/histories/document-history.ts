import { pauseInBackground } from '../../../../src/base/waiting/index.js';
import type { CoordinationStore, Grant } from '../../../../src/entries/coordination.js';
import { SharedDocument } from './document.js';
import { TTL_MS, World, type Place } from './world.js';

/** A `Grant`, or the subset of it that another lock implementation provides. */
export type Held = Pick<Grant, 'release'> & Partial<Grant>;

/** One process's handle to the document's lock. */
export interface DocumentLock {
  lock(): Promise<Held>;
  /** Acquires the lock in shared mode. */
  lockToRead?(): Promise<Held>;
}

/** Creates the lock handle for a process. */
export type LockMaker = (store: CoordinationStore, ttlMs: number) => DocumentLock;

/** The violations found in a history. All lists are empty if the lock is correct. */
export interface Verdict {
  /** Writes that overwrote a version that the writer had not read. */
  readonly lostUpdates: readonly string[];
  /** Readers that saw the document change while they had it locked. */
  readonly tornReads: readonly string[];
  /** Owners with a correct clock that still believed they held the lock after another process acquired it. */
  readonly twoOwners: readonly string[];
  /** Owners that the document refused while they held the lock. */
  readonly refusedOwners: readonly string[];
  /** Processes that never got the lock, even after all faults ended. */
  readonly stuck: readonly string[];
}

/** Simulates processes that take turns using a document, without checking that they still hold its lock. */
class DocumentHistory {
  readonly #world: World;
  readonly #makeLock: LockMaker;
  readonly #document = new SharedDocument();
  readonly #wrong = { tornReads: [] as string[], twoOwners: [] as string[], refusedOwners: [] as string[] };
  /** The highest token of any exclusive grant so far. */
  #lastOwner = 0n;

  constructor(seed: number, makeLock: LockMaker) {
    this.#world = new World(seed);
    this.#makeLock = makeLock;
  }

  async run(): Promise<Verdict> {
    for (const name of ['a', 'b', 'c']) {
      let lock: DocumentLock | undefined;
      this.#world.start(name, 3, (place) => this.#take((lock ??= this.#makeLock(place.store, TTL_MS)), place));
    }
    const stuck = await this.#world.run();
    return { lostUpdates: this.#document.lostUpdates, ...this.#wrong, stuck };
  }

  async #take(lock: DocumentLock, place: Place): Promise<void> {
    const isReader = lock.lockToRead !== undefined && this.#world.random() < 0.5;
    const held = await (isReader ? lock.lockToRead!() : lock.lock());
    if (!isReader && held.token !== undefined && held.token > this.#lastOwner) this.#lastOwner = held.token;
    try {
      await this.#use(held, isReader, place);
    } finally {
      await held.release().catch(() => {}); // `release` may reject in other lock implementations
    }
  }

  async #use(held: Held, isReader: boolean, { name, clock, network }: Place): Promise<void> {
    const { engine, token, isShared = false } = held;
    const fenced = token === undefined ? null : { engine: engine!, token, isShared };
    const ask = <Result>(request: () => Result): Promise<Result> =>
      network.ask(() => {
        try {
          return request();
        } catch (error) {
          if (this.#isHeld(held)) this.#wrong.refusedOwners.push(`${name} with token ${token}`);
          throw error;
        }
      });
    const seen = await ask(() => this.#document.read(fenced));
    await pauseInBackground(clock, this.#world.random() * 300);
    if (this.#isHeld(held) && token! < this.#lastOwner) this.#wrong.twoOwners.push(`${name}: ${token}`);
    if (!isReader) return ask(() => this.#document.write(seen, fenced));
    const again = await ask(() => this.#document.read(fenced));
    if (again !== seen) this.#wrong.tornReads.push(`${name} saw version ${seen}, then ${again}`);
  }

  #isHeld(held: Held): boolean {
    return held.requireHeld !== undefined && this.#world.isHeld(held as Grant);
  }
}

/** Runs a history that is fully determined by `seed`. */
export function runHistory(seed: number, makeLock: LockMaker): Promise<Verdict> {
  return new DocumentHistory(seed, makeLock).run();
}
