import { isQuorateError } from '../../../base/core/errors.js';
import { deferred } from '../../../base/waiting/index.js';
import type { Query } from '../../../io/sql/query.js';
import type { LocalStore, NewTransaction, TransactionRecord } from '../store/store.js';

/** A transaction that gets into its store together with the changes of its first step, or on its own where that cannot be. */
export class Beginning {
  readonly #transaction: NewTransaction;
  readonly #store: LocalStore;
  readonly #stored = deferred<TransactionRecord | null>();
  /** Resolves when it is in the store; with another one if that was there with its id. */
  readonly stored = this.#stored.promise;
  /** Whether this process has it; `null` while that is not known. */
  #isOurs: boolean | null = null;
  #creation: Promise<boolean> | null = null;
  /** How often the store was asked to add it. */
  #calls = 0;

  constructor(transaction: NewTransaction, store: LocalStore) {
    this.#transaction = transaction;
    this.#store = store;
  }

  /** Whether it is stored, and this process had it then. */
  get isOurs(): boolean {
    return this.#isOurs === true;
  }

  /**
   * Stores it on its own.
   *
   * @param cause - an error after which it may be there already
   * @returns whether this process has it
   */
  create(cause?: unknown): Promise<boolean> {
    return (this.#creation ??= this.#create(cause));
  }

  async #create(cause: unknown): Promise<boolean> {
    if (this.#isOurs !== null) return this.#isOurs;
    this.#calls++;
    try {
      return this.#found(await this.#store.create(this.#transaction));
    } catch (error) {
      this.#stored.reject(isQuorateError(cause, 'commit-unknown') ? cause : error);
      return (this.#isOurs ??= false);
    }
  }

  /**
   * Stores it in a transaction of the database.
   *
   * @returns whether this process has it, if that transaction commits: call `committed` then
   */
  async createIn(query: Query): Promise<boolean> {
    if (this.#isOurs !== null) return this.#isOurs;
    this.#calls++;
    const existing = await this.#store.createIn(query, this.#transaction);
    return existing === null || this.#found(existing);
  }

  /** Stores it while its first step is under way, so that operators see it. */
  async show(): Promise<void> {
    if (this.#isOurs !== null || this.#creation !== null) return;
    this.#calls++;
    const isNew = await this.#store.create(this.#transaction).then(
      (existing) => existing === null,
      () => false, // the step will find out
    );
    if (isNew) this.#found(null);
  }

  /** The transaction that it was stored in has committed. */
  committed(): void {
    this.#found(null);
  }

  #found(existing: TransactionRecord | null): boolean {
    const { owner } = this.#transaction;
    // An attempt whose answer was lost may have stored it. Without one, an earlier run of this process did.
    const isOurs = existing === null || (this.#calls > 1 && existing.owner === owner && existing.token === 1);
    this.#stored.resolve(isOurs ? null : existing);
    return (this.#isOurs ??= isOurs);
  }
}
