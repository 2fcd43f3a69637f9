import { sleepInBackground } from '../../../../src/core/waiting/index.ts';
import type { CoordinationStore, Grant } from '../../../../src/entries/coordination.ts';
import { SharedDocument } from './document.ts';
import { TTL_MS, World, type ProcessContext } from './world.ts';

/** A `Grant`, or the subset of it that another lock implementation provides. */
export type HeldLock = Pick<Grant, 'release'> & Partial<Grant>;

/** One process's handle to the document's lock. */
export interface DocumentLock {
  lock(): Promise<HeldLock>;
  /** Acquires the lock in shared mode. */
  lockToRead?(): Promise<HeldLock>;
}

/** Creates the lock handle for a process. */
export type LockFactory = (store: CoordinationStore, ttlMs: number) => DocumentLock;

/** The violations found in a history. All lists are empty if the lock is correct. */
export interface LockViolations {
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
  readonly #makeLock: LockFactory;
  readonly #document = new SharedDocument();
  readonly #violations = { tornReads: [] as string[], twoOwners: [] as string[], refusedOwners: [] as string[] };
  /** The highest token of any exclusive grant so far. */
  #highestExclusiveToken = 0n;

  constructor(seed: number, makeLock: LockFactory) {
    this.#world = new World(seed);
    this.#makeLock = makeLock;
  }

  async run(): Promise<LockViolations> {
    for (const name of ['a', 'b', 'c']) {
      let lock: DocumentLock | undefined;
      this.#world.start(name, 3, (context) =>
        this.#runUnderLock((lock ??= this.#makeLock(context.store, TTL_MS)), context),
      );
    }
    const stuck = await this.#world.run();
    return { lostUpdates: this.#document.lostUpdates, ...this.#violations, stuck };
  }

  async #runUnderLock(lock: DocumentLock, context: ProcessContext): Promise<void> {
    const isReader = lock.lockToRead !== undefined && this.#world.random() < 0.5;
    const held = await (isReader ? lock.lockToRead!() : lock.lock());
    if (!isReader && held.token !== undefined && held.token > this.#highestExclusiveToken)
      this.#highestExclusiveToken = held.token;
    try {
      await this.#useDocument(held, isReader, context);
    } finally {
      await held.release().catch(() => {}); // `release` may reject in other lock implementations
    }
  }

  async #useDocument(held: HeldLock, isReader: boolean, { name, clock, network }: ProcessContext): Promise<void> {
    const { engine, token, isShared = false } = held;
    const fenced = token === undefined ? null : { engine: engine!, token, isShared };
    const ask = <Result>(request: () => Result): Promise<Result> =>
      network.ask(() => {
        try {
          return request();
        } catch (error) {
          if (this.#isHeld(held)) this.#violations.refusedOwners.push(`${name} with token ${token}`);
          throw error;
        }
      });
    const seen = await ask(() => this.#document.read(fenced));
    await sleepInBackground(clock, this.#world.random() * 300);
    if (this.#isHeld(held) && token! < this.#highestExclusiveToken)
      this.#violations.twoOwners.push(`${name}: ${token}`);
    if (!isReader) return ask(() => this.#document.write(seen, fenced));
    const again = await ask(() => this.#document.read(fenced));
    if (again !== seen) this.#violations.tornReads.push(`${name} saw version ${seen}, then ${again}`);
  }

  #isHeld(held: HeldLock): boolean {
    return held.requireHeld !== undefined && this.#world.isHeld(held as Grant);
  }
}

/** Runs a history that is fully determined by `seed`. */
export function runHistory(seed: number, makeLock: LockFactory): Promise<LockViolations> {
  return new DocumentHistory(seed, makeLock).run();
}
