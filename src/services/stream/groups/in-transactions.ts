import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import { pauseInBackground } from '../../../base/waiting/index.js';
import type { Query } from '../../../io/sql/query.js';
import { statementsOf } from '../../../io/sql/statements.js';
import type { RecordPage, StoredRecord } from '../engine.js';
import type { Death } from './dead-letters.js';
import type { Verdict } from './handling.js';
import type { PartitionRun } from './partition-run.js';
import type { Claim, PositionTable } from './position-table.js';

/** A transaction takes no further record after so many, or after so many milliseconds. */
const [MAX_RECORDS, MAX_MS] = [100, 50];

/** These say nothing about a record. The run ends, and the next one reads the position again. */
const OF_THE_DATABASE = ['not-held', 'commit-unknown', 'database-unavailable', 'missing-table', 'no-permission'];

/** Handles each record exactly once: one after another, in transactions that also move the position. */
export async function handleInTransactions(run: PartitionRun, table: PositionTable): Promise<void> {
  const { assignment, source, handling } = run;
  const { partition } = assignment;
  const claim = {
    name: `${source.opened.info.id}/${handling.parts.group}/${partition}`,
    owner: source.log.link.newId(),
  };
  assignment.requireValid();
  const { offset, death } = await table.claim(claim, assignment, () => source.first(partition, run.releasing));
  run.advance(offset);
  const transactions = new Transactions(run, table, claim);
  if (death !== null) transactions.failure = { offset, attempts: 0, verdict: { death: JSON.parse(death) as Death } };
  for (;;) await transactions.handle(await run.read(run.offset!));
}

class Transactions {
  /** The record that failed last, until it is finished. */
  failure: { readonly offset: number; readonly attempts: number; readonly verdict: Verdict } | undefined;
  readonly #run: PartitionRun;
  readonly #table: PositionTable;
  readonly #claim: Claim;
  /** Records below it get a transaction each, since one of them made a commit fail. */
  #aloneUntil = 0;

  constructor(run: PartitionRun, table: PositionTable, claim: Claim) {
    this.#run = run;
    this.#table = table;
    this.#claim = claim;
  }

  /** @throws the reason of `releasing` */
  async handle({ records, next }: RecordPage): Promise<void> {
    const run = this.#run;
    if (records.length === 0) return this.#write(next, null);
    for (let at = 0; at < records.length;) {
      const record = records[at]!;
      const offsetAfter = (count: number): number => records[at + count]?.offset ?? next;
      const verdict = this.failure?.offset === record.offset ? this.failure.verdict : undefined;
      if (verdict !== undefined && 'death' in verdict) {
        await this.#write(record.offset, JSON.stringify(verdict.death));
        await run.bury(record, verdict.death);
        await this.#write(offsetAfter(1), null);
        at++;
        continue;
      }
      if (verdict !== undefined) await pauseInBackground(run.source.log.link.clock, verdict.pauseMs, run.releasing);
      at += await run.handling.inPlace(() => this.#try(this.#batchOf(records, at), offsetAfter));
    }
  }

  /** A record that has failed is alone in its transaction. */
  #batchOf(records: readonly StoredRecord[], at: number): readonly StoredRecord[] {
    const { offset } = records[at]!;
    const failedAt = this.failure !== undefined && this.failure.offset >= offset ? this.failure.offset : Infinity;
    if (offset < this.#aloneUntil || offset === failedAt) return [records[at]!];
    return records.slice(at, at + MAX_RECORDS).filter((record) => record.offset < failedAt);
  }

  /** One transaction. Says how many records it has finished. */
  async #try(batch: readonly StoredRecord[], offsetAfter: (count: number) => number): Promise<number> {
    const run = this.#run;
    const { assignment, handling, signal } = run;
    const { clock } = run.source.log.link;
    let done = 0;
    let current: StoredRecord | undefined;
    const work = async (query: Query): Promise<void> => {
      const until = clock.now() + MAX_MS;
      // An error that a handler has caught may have ended the transaction, and the next record would get the blame.
      const goesOn = (): boolean => clock.now() < until && !run.releasing.aborted && !statementsOf(query)?.hasFailed;
      for (done = 0; done === 0 || (done < batch.length && goesOn()); done++) {
        current = batch[done]!;
        await run.attempt(current, { attempt: this.#attemptsOf(current) + 1, query });
      }
      current = undefined;
      signal.throwIfAborted();
      await this.#table.write(query, this.#claim, { offset: offsetAfter(done), death: null });
    };
    run.releasing.throwIfAborted();
    assignment.requireValid();
    try {
      await this.#table.database.transaction(work);
    } catch (error) {
      signal.throwIfAborted();
      if (isOfTheDatabase(error, current !== undefined)) throw error;
      const failed = current ?? (done === 1 ? batch[0] : undefined);
      if (failed !== undefined) this.#fail(failed, error);
      else if (done > 1) this.#aloneUntil = offsetAfter(done);
      else throw error; // no transaction was begun
      return 0;
    }
    handling.counts.handled += done;
    run.advance(offsetAfter(done));
    return done;
  }

  #attemptsOf({ offset }: StoredRecord): number {
    return this.failure?.offset === offset ? this.failure.attempts : 0;
  }

  #fail(record: StoredRecord, error: unknown): void {
    const attempts = this.#attemptsOf(record) + 1;
    const verdict = this.#run.handling.judge(this.#run.originalOf(record), attempts, error);
    this.failure = { offset: record.offset, attempts, verdict };
  }

  async #write(offset: number, death: string | null): Promise<void> {
    await this.#table.database.transaction((query) => this.#table.write(query, this.#claim, { offset, death }));
    this.#run.advance(offset);
  }
}

/** Of the errors of a handler, only a lost connection is not its own. */
function isOfTheDatabase(error: unknown, isOfHandler: boolean): boolean {
  if (isOfHandler) return causesOf(error).some((cause) => isQuorateError(cause, 'database-unavailable'));
  return OF_THE_DATABASE.some((code) => isQuorateError(error, code));
}
