import { evictOldest } from '../../../core/collections/evict.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { causesOf } from '../../../core/reason.ts';
import type { Report, Warner } from '../../../core/report.ts';
import { unlessAborted, observeRetry, Slots } from '../../../core/waiting/index.ts';
import { decideRetry } from '../../../core/waiting/retry-decision.ts';
import type { Runner } from '../../../core/waiting/runner.ts';
import type { Query } from '../../../engines/sql/query.ts';
import { trace } from '../../../host/requests/traced.ts';
import type { Appender } from '../appender.ts';
import { MAX_RECORDS, type NewRecord, type StoredRecord, type StreamInfo } from '../engine.ts';
import type { StreamLink } from '../link.ts';
import { positionPrefix } from '../position.ts';
import { checkRounding, parseRecord, toRecord, type Decoding, type StreamRecord } from '../record.ts';
import { handleChannel } from '../traced.ts';
import type { BatchLimiter } from './batch-limiter.ts';
import {
  deadLetterCauseOf,
  encodeDeadLetter,
  lacksContent,
  withoutContent,
  type DeadLetterCause,
  type OriginalRecord,
} from './dead-letters.ts';
import { ReadLimiter } from './read-limiter.ts';
import type { ConsumerRules, Delivery, FailedRecord } from './rules.ts';

/** The dependencies of a {@link RecordProcessor}. */
interface ProcessorParts extends Decoding {
  readonly link: StreamLink;
  readonly stream: string;
  readonly group: string;
  /**
   * `mayGiveUp` says whether a failing record may become a dead letter. It is false for a projection, which must apply
   * every record.
   */
  readonly rules: ConsumerRules & { readonly mayGiveUp: boolean };
  readonly handler: (record: StreamRecord, delivery: Delivery) => unknown;
  /** Appends to the group's dead-letter stream. */
  readonly dead: Appender;
  readonly report: Report<[FailedRecord]>;
  readonly warner: Warner;
  readonly runner: Runner;
  readonly batchLimiter: BatchLimiter;
  /**
   * Called when this consumer claims a partition's row in the position table, before the engine's copy of the position
   * changes.
   */
  readonly onClaim: ((hasRolledBack: boolean, signal: AbortSignal) => Promise<void>) | undefined;
}

/** What to do after a failed attempt. */
export type FailureVerdict =
  | { readonly deadLetterCause: DeadLetterCause }
  | { readonly backoffMs: number; readonly isUncounted?: true };

/** How a partition waits for a handler that ignores its signal. */
interface StuckOptions {
  readonly holdUntil: AbortSignal;
  readonly onStuck: (() => void) | undefined;
}

/** Runs the handler for all partitions of a consumer. Owns the concurrency slots, the retry policy and the counters. */
export class RecordProcessor {
  readonly counts = { handled: 0, retried: 0, dead: 0 };
  readonly parts: ProcessorParts;
  readonly readLimiter = new ReadLimiter(() => this.slots.waiting + this.#pendingDeadLetters > 0);
  /** One slot for each handler that may run. */
  readonly slots: Slots;
  /** The letters whose append has failed, by id. An engine without deduplication recognizes a retry by the object. */
  readonly #unconfirmedLetters = new Map<string, NewRecord>();
  #pendingDeadLetters = 0;

  constructor(parts: ProcessorParts) {
    this.parts = parts;
    this.slots = new Slots(parts.rules.concurrency);
  }

  /** Runs `work` in one of the `concurrency` slots. `work` may call `release` to free the slot early. */
  async withSlot<Result>(work: (release: () => void) => Promise<Result>): Promise<Result> {
    if (!this.slots.tryAcquire()) await this.slots.acquire();
    let hasSlot = true;
    const release = (): void => {
      if (!hasSlot) return;
      hasSlot = false;
      this.slots.release();
      this.readLimiter.admit();
    };
    try {
      return await work(release);
    } finally {
      release();
    }
  }

  /** Calls the handler once for a record. @throws the handler's error */
  async attempt(
    info: StreamInfo,
    original: OriginalRecord,
    delivery: Delivery & { readonly query?: Query },
    stuckOptions: StuckOptions,
  ): Promise<void> {
    const { stream, group, rules, schema, handler, runner } = this.parts;
    const stored = lacksContent(original.record)
      ? await this.#reread(info, original, delivery.signal)
      : original.record;
    const copy = { ...stored, headers: { ...stored.headers } }; // the handler may mutate the record
    const plain = toRecord(copy, original.partition, positionPrefix(info, original.partition), this.parts.format);
    checkRounding(plain, stream, this.parts.warner);
    const record =
      schema === undefined ? plain : await unlessAborted(parseRecord(schema, plain), stuckOptions.holdUntil);
    const item = `the record ${record.id}`;
    const what = `the handler of the group ${group} for ${item}`;
    // In a transaction, do not wait for a stuck handler: the rollback undoes its work, and keeping the transaction open
    // would block the whole partition.
    const stuckWaitMs = delivery.query === undefined ? rules.maxStuckMs : 0;
    // Yielding to the event loop would let other code run statements inside SQLite's open transaction.
    const startsAtOnce = rules.table?.database.dialect === 'sqlite';
    await trace(handleChannel, { stream, group, record, attempt: delivery.attempt }, () =>
      runner.run({ what, item, stuckWaitMs, startsAtOnce, signal: delivery.signal, ...stuckOptions }, (attempt) =>
        handler(record, rules.timeoutMs === Infinity ? delivery : { ...delivery, signal: attempt.signal }),
      ),
    );
  }

  /** Reports a failed attempt, and decides what comes next. */
  handleFailure(
    { record, partition, hasOneAttempt }: OriginalRecord,
    attempt: number,
    error: unknown,
    isCrash = false,
  ): FailureVerdict {
    const { link, stream, group, rules, report } = this.parts;
    // A record in a newer format is retried until a newer program handles it.
    const isNewerFormat = causesOf(error).some((cause) => isQuorateError(cause, 'unknown-format'));
    const limit = hasOneAttempt ? 1 : isCrash ? rules.maxCrashes : rules.maxAttempts;
    const verdict = decideRetry(
      error,
      attempt,
      { ...rules, maxAttempts: isNewerFormat ? Infinity : limit },
      link.random,
    );
    // `postponeMs` is the delay from a `RetryLaterError`, which does not count as an attempt. A projection
    // (`mayGiveUp` is false) does count it: there the count never leads to a dead letter, and only decides when other
    // keys may overtake the record.
    if (rules.mayGiveUp && verdict.postponeMs !== undefined) {
      observeRetry(link.clock, group, verdict.postponeMs, error);
      return { backoffMs: verdict.postponeMs, isUncounted: true };
    }
    const isDead = rules.mayGiveUp && verdict.isDead;
    report(error, { stream, group, id: record.id, partition, offset: record.offset, attempt, isDead });
    if (isDead) return { deadLetterCause: deadLetterCauseOf(attempt, error) };
    this.counts.retried++;
    observeRetry(link.clock, group, verdict.backoffMs, error);
    return { backoffMs: verdict.backoffMs };
  }

  /** Appends a dead letter. If this throws, the position must not advance past the record. */
  async deadLetter(
    letterId: string,
    original: OriginalRecord,
    cause: DeadLetterCause,
    signal: AbortSignal,
  ): Promise<void> {
    this.#pendingDeadLetters++;
    try {
      const letter = this.#unconfirmedLetters.get(letterId) ?? encodeDeadLetter(letterId, original, cause);
      const ifTooLarge = (content: OriginalRecord, cause: DeadLetterCause) => (error: unknown) => {
        if (!isQuorateError(error, 'too-large')) throw error;
        return this.#appendLetter(encodeDeadLetter(letterId, content, cause), signal);
      };
      await this.#appendLetter(letter, signal)
        .catch(ifTooLarge(original, { ...cause, stack: undefined }))
        .catch(ifTooLarge(withoutContent(original), cause));
    } finally {
      this.#pendingDeadLetters--;
      this.readLimiter.admit();
    }
    // `deadAt` is set if an existing dead letter was only copied, which does not count as a new one.
    if (cause.deadAt === undefined) this.counts.dead++;
  }

  async #appendLetter(letter: NewRecord, signal: AbortSignal): Promise<void> {
    if (!this.parts.link.engine.caps.deduplicates) this.#unconfirmedLetters.set(letter.id, letter);
    evictOldest(this.#unconfirmedLetters, MAX_RECORDS);
    await this.parts.dead.append({ records: [letter], expected: null, signal });
    this.#unconfirmedLetters.delete(letter.id);
  }

  /** Reads the record of a dead letter that has no copy of it. */
  async #reread(info: StreamInfo, { record, partition }: OriginalRecord, caller: AbortSignal): Promise<StoredRecord> {
    const { link } = this.parts;
    const { records } = await link.call(caller, (signal) =>
      link.engine.read(info, partition, record.offset, { signal }),
    );
    if (records[0]?.id === record.id) return records[0];
    const problem = `the record ${record.id} was too large for its dead letter, and is no longer in the stream ${info.name}`;
    throw new QuorateError('trimmed', `${problem}; drop the dead letter`);
  }
}
