import { isQuorateError } from '../../../core/errors.ts';
import { withUnknownOutcome } from '../../../core/outcome.ts';
import type { Query } from '../../../engines/sql/query.ts';
import type { LocalStore, NewTransaction, TransactionRecord } from '../store/store.ts';

/**
 * Defers storing a new transaction, so that it can commit together with its first step. Stores it separately when that
 * is not possible.
 */
export class DeferredCreation {
  readonly #transaction: NewTransaction;
  readonly #store: LocalStore;
  readonly #stored = Promise.withResolvers<TransactionRecord | null>();
  /** Resolves with `null` once the transaction is stored, or with the existing record if its id was taken. */
  readonly stored = this.#stored.promise;
  /** Whether this process owns the transaction; `null` while unknown. */
  #isOurs: boolean | null = null;
  #creation: Promise<boolean> | null = null;
  /** The number of attempts to insert the transaction. */
  #insertAttempts = 0;

  constructor(transaction: NewTransaction, store: LocalStore) {
    this.#transaction = transaction;
    this.#store = store;
  }

  /** Whether the transaction has been stored with this process as its owner. */
  get isOurs(): boolean {
    return this.#isOurs === true;
  }

  /**
   * Stores the transaction in a separate write.
   *
   * @param cause - the error of an earlier attempt that may have stored it
   * @returns whether this process owns the transaction
   */
  create(cause?: unknown): Promise<boolean> {
    return (this.#creation ??= this.#create(cause));
  }

  async #create(cause: unknown): Promise<boolean> {
    if (this.#isOurs !== null) return this.#isOurs;
    this.#insertAttempts++;
    try {
      return this.#resolveOwnership(await this.#store.create(this.#transaction));
    } catch (error) {
      // An earlier insert may have committed, together with the first step.
      const reason = this.#insertAttempts > 1 ? withUnknownOutcome(error, { staysRefusal: true }) : error;
      this.#stored.reject(isQuorateError(cause, 'commit-unknown') ? cause : reason);
      return (this.#isOurs ??= false);
    }
  }

  /**
   * Stores the transaction within an open database transaction. Call `committed` after that commits.
   *
   * @returns whether this process will own the transaction
   */
  async createIn(query: Query): Promise<boolean> {
    if (this.#isOurs !== null) return this.#isOurs;
    this.#insertAttempts++;
    const existing = await this.#store.createIn(query, this.#transaction);
    return existing === null || this.#resolveOwnership(existing);
  }

  /** Stores the transaction while its first step is still running, so that operators can see it. */
  async createEarly(): Promise<void> {
    if (this.#isOurs !== null || this.#creation !== null) return;
    this.#insertAttempts++;
    const isNew = await this.#store.create(this.#transaction).then(
      (existing) => existing === null,
      () => false, // the step's own write will surface the error
    );
    if (isNew) this.#resolveOwnership(null);
  }

  /** Call after the database transaction passed to `createIn` has committed. */
  onCommitted(): void {
    this.#resolveOwnership(null);
  }

  #resolveOwnership(existing: TransactionRecord | null): boolean {
    const { owner } = this.#transaction;
    // An existing record counts as ours only if this is a retry, because our earlier insert may have succeeded although
    // its response was lost. Otherwise another call with the same id created it.
    const isOurs = existing === null || (this.#insertAttempts > 1 && existing.owner === owner && existing.token === 1);
    this.#stored.resolve(isOurs ? null : existing);
    return (this.#isOurs ??= isOurs);
  }
}
