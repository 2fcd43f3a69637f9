/**
 * Exactly-once consumption of one partition. The handler's writes and the new position commit in the same transaction
 * of the user's database. A run is one consumer's ownership of the partition.
 */
import { isQuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import { sleepInBackground } from '../../../core/waiting/index.ts';
import { classifySqlError } from '../../../engines/sql/errors.ts';
import { handlerTransaction } from '../../../engines/sql/handler-share.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { statementsOf } from '../../../engines/sql/statements.ts';
import type { RecordPage, StoredRecord } from '../engine.ts';
import type { DeadLetterCause } from './dead-letters.ts';
import type { PartitionRun } from './partition-run.ts';
import type { PositionClaim, PositionTable } from './position-table.ts';
import { reconcile } from './reconcile.ts';
import type { FailureVerdict } from './record-processor.ts';
import type { DeadLetterReplayGuard } from './replay-guard.ts';
import { isInRange } from './resume.ts';

/** The limits of one transaction's batch, in records and in milliseconds. */
const [MAX_BATCH_RECORDS, MAX_BATCH_MS] = [100, 50];

/** Error codes that are not the record's fault. They end the run, and the next run rereads the position. */
const DATABASE_ERROR_CODES = ['not-held', 'commit-unknown', 'database-unavailable', 'missing-table', 'no-permission'];

/**
 * Handles a partition's records in order. If an earlier owner was interrupted while it dead-lettered a record, the
 * position's `death` column holds the failure, and that dead letter is written first.
 */
export async function handleInTransactions(run: PartitionRun, table: PositionTable): Promise<void> {
  const { claim, offset, death: deadLetterJson, last: lastRecord, skips, replayGuard } = await reconcile(table, run);
  run.begin(offset, lastRecord);
  if (lastRecord !== undefined) await run.verifyLastRecord(lastRecord);
  const transactions = new TransactionRunner(run, table, claim, replayGuard);
  if (deadLetterJson !== null)
    transactions.failure = {
      offset,
      attempts: 0,
      verdict: { deadLetterCause: JSON.parse(deadLetterJson) as DeadLetterCause },
    };
  for (;;) {
    const page = await run.read(run.offset!);
    const records = page.records.filter((record) => !skips.some((range) => isInRange(range, record.offset)));
    await transactions.handle({ ...page, records });
  }
}

class TransactionRunner {
  /** The record that failed last, until it is finished. */
  failure: { readonly offset: number; readonly attempts: number; readonly verdict: FailureVerdict } | undefined;
  readonly #run: PartitionRun;
  readonly #table: PositionTable;
  readonly #claim: PositionClaim;
  readonly #replayGuard: DeadLetterReplayGuard;
  /** Records below this offset get a transaction each, since one of them made a commit fail. */
  #isolateUntil = 0;

  constructor(run: PartitionRun, table: PositionTable, claim: PositionClaim, replayGuard: DeadLetterReplayGuard) {
    this.#run = run;
    this.#table = table;
    this.#claim = claim;
    this.#replayGuard = replayGuard;
  }

  /**
   * Handles a page of records in transactions, retrying or dead-lettering those that fail.
   *
   * @throws the abort reason of `run.releasing`
   */
  async handle({ records, next }: RecordPage): Promise<void> {
    const run = this.#run;
    if (records.length === 0) return this.#commitPosition(next, null);
    for (let index = 0; index < records.length;) {
      const record = records[index]!;
      const offsetAfter = (count: number): number => records[index + count]?.offset ?? next;
      const crash = run.crashes.takeCrashFailure(record.offset);
      if (crash !== undefined) this.#fail(record, crash.error, crash.attempts);
      const verdict = this.#verdictOf(record);
      if (verdict !== undefined && 'deadLetterCause' in verdict) {
        await this.#commitPosition(record.offset, JSON.stringify(verdict.deadLetterCause));
        await run.deadLetter(record, verdict.deadLetterCause);
        await this.#commitPosition(offsetAfter(1), null);
        index++;
        continue;
      }
      if (verdict !== undefined) {
        await (run.failures?.backOff(record.offset, verdict.backoffMs, run.releasing) ??
          sleepInBackground(run.source.log.link.clock, verdict.backoffMs, run.releasing));
        if (this.#requestedCauseOf(record) !== undefined) continue;
      }
      index += await run.processor.withSlot(() =>
        run.watch(record, () => this.#runBatch(this.#selectBatch(records, index), offsetAfter)),
      );
    }
  }

  #verdictOf(record: StoredRecord): FailureVerdict | undefined {
    const deadLetterCause = this.#requestedCauseOf(record);
    if (deadLetterCause !== undefined) return { deadLetterCause };
    return this.failure?.offset === record.offset ? this.failure.verdict : undefined;
  }

  /** Returns a cause if an operator's request makes the record a dead letter without an attempt. */
  #requestedCauseOf(record: StoredRecord): DeadLetterCause | undefined {
    return this.#run.failures?.skipCauseOf(record.offset) ?? this.#run.source.requeueCauseOf?.(record);
  }

  /**
   * Selects the records for the next transaction. A record that has failed, or may have crashed a process, runs alone.
   */
  #selectBatch(records: readonly StoredRecord[], index: number): readonly StoredRecord[] {
    const batch = records.slice(index, index + MAX_BATCH_RECORDS);
    const firstIsolated = batch.findIndex(
      (record) =>
        record.offset < this.#isolateUntil ||
        this.#verdictOf(record) !== undefined ||
        this.#run.crashes.isSuspect(record.offset),
    );
    return firstIsolated === -1 ? batch : batch.slice(0, Math.max(1, firstIsolated));
  }

  /** Runs one transaction, and returns the number of records that it finished. */
  async #runBatch(batch: readonly StoredRecord[], offsetAfter: (count: number) => number): Promise<number> {
    const run = this.#run;
    const { assignment, processor, signal } = run;
    const { clock } = run.source.log.link;
    const { batchLimiter } = processor.parts;
    // SQLite runs one transaction at a time, so its conflicts are not caused by batches.
    const limit = this.#table.database.dialect === 'sqlite' ? 0 : batchLimiter.limit;
    let tries = 0;
    let handledCount = 0;
    let current: StoredRecord | undefined;
    const work = async (query: Query): Promise<void> => {
      const isRetry = tries++ > 0; // the database retries only after a conflict
      if (isRetry) batchLimiter.lower(limit);
      const until = clock.now() + (isRetry ? 0 : MAX_BATCH_MS);
      // End the batch after any failed statement, even if the handler caught the error. The database may have aborted
      // the transaction, and the next record would then be blamed.
      const canContinue = (): boolean =>
        clock.now() < until && !run.releasing.aborted && !statementsOf(query)?.hasFailed;
      for (
        handledCount = 0;
        handledCount === 0 || (handledCount < batch.length && canContinue() && batchLimiter.tryExtend(this));
        handledCount++
      ) {
        current = batch[handledCount]!;
        if (!(await this.#replayGuard.tryClaim(query, run.originalOf(current)))) continue;
        await run.attempt(current, { attempt: this.#attemptsOf(current) + 1, query });
      }
      current = undefined;
      signal.throwIfAborted();
      await this.#writePosition(query, offsetAfter(handledCount), null);
    };
    run.releasing.throwIfAborted();
    assignment.requireValid();
    try {
      await handlerTransaction(this.#table.database, work, { signal, waitSignal: run.releasing });
    } catch (error) {
      signal.throwIfAborted();
      if (isDatabaseError(error, current !== undefined)) throw error;
      const failed = current ?? (handledCount === 1 ? batch[0] : undefined);
      if (limit > 0 && classifySqlError(error) === 'conflict') batchLimiter.lower(limit);
      else if (failed !== undefined) this.#fail(failed, error);
      else if (handledCount > 1) this.#isolateUntil = offsetAfter(handledCount);
      else throw error; // no transaction was begun
      return 0;
    } finally {
      batchLimiter.end(this);
    }
    processor.counts.handled += handledCount;
    run.advance(offsetAfter(handledCount));
    return handledCount;
  }

  #attemptsOf({ offset }: StoredRecord): number {
    return this.failure?.offset === offset ? this.failure.attempts : 0;
  }

  #fail(record: StoredRecord, error: unknown, crashes?: number): void {
    const attempt = crashes ?? this.#attemptsOf(record) + 1;
    const verdict = this.#run.processor.handleFailure(
      this.#run.originalOf(record),
      attempt,
      error,
      crashes !== undefined,
    );
    this.#run.failures?.add(record, error, verdict, crashes);
    this.failure = { offset: record.offset, attempts: 'isUncounted' in verdict ? attempt - 1 : attempt, verdict };
  }

  #writePosition(query: Query, offset: number, deadLetterJson: string | null): Promise<void> {
    const run = this.#run;
    return this.#table.write(
      query,
      this.#claim,
      { offset, death: deadLetterJson, last: run.lastBefore(offset) },
      run.offset!,
    );
  }

  async #commitPosition(offset: number, deadLetterJson: string | null): Promise<void> {
    const { signal } = this.#run;
    const write = (query: Query): Promise<void> => this.#writePosition(query, offset, deadLetterJson);
    await handlerTransaction(this.#table.database, write, { signal, waitSignal: signal });
    this.#run.advance(offset);
  }
}

/** Whether an error is the database's fault, not the record's. For a handler's error, only a lost connection counts. */
function isDatabaseError(error: unknown, isFromHandler: boolean): boolean {
  if (isFromHandler) return causesOf(error).some((cause) => isQuorateError(cause, 'database-unavailable'));
  return DATABASE_ERROR_CODES.some((code) => isQuorateError(error, code));
}
