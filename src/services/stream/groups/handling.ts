import { LinkedMap } from '../../../base/collections/linked-map.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf } from '../../../base/core/reason.js';
import type { LogOptions, Report, WarnOnce } from '../../../base/core/report.js';
import { unlessAborted } from '../../../base/waiting/index.js';
import type { Runner } from '../../../base/waiting/runner.js';
import { verdictOf } from '../../../base/waiting/verdict.js';
import { trace } from '../../../io/requests/traced.js';
import type { Query } from '../../../io/sql/query.js';
import type { Appender } from '../appender.js';
import type { StreamInfo } from '../engine.js';
import type { StreamLink } from '../log.js';
import { positionHead } from '../position.js';
import { checkRounding, parseRecord, toRecord, type Decoding, type StreamRecord } from '../record.js';
import { handlings } from '../traced.js';
import type { Batching } from './batching.js';
import { deathOf, toLetter, type Death, type Original } from './dead-letters.js';
import { Intake } from './intake.js';
import type { ConsumerRules, Delivery, FailedRecord } from './rules.js';

/** The dependencies of a {@link Handling}. */
interface HandlingParts extends Decoding {
  readonly link: StreamLink;
  readonly stream: string;
  readonly group: string;
  /** `mayGiveUp` is false for a projection, since a dead letter would leave a gap in it. */
  readonly rules: ConsumerRules & { readonly mayGiveUp: boolean };
  readonly handler: (record: StreamRecord, delivery: Delivery) => unknown;
  readonly dead: Appender;
  readonly report: Report<[FailedRecord]>;
  readonly logging: LogOptions;
  readonly warnOnce: WarnOnce;
  readonly runner: Runner;
  readonly batching: Batching;
  /**
   * Called when this consumer claims a partition's row in the position table, before the engine's copy of the position
   * changes.
   */
  readonly onClaim: ((hasGoneBack: boolean, signal: AbortSignal) => Promise<void>) | undefined;
}

/** What to do after a failed attempt. */
export type Verdict = { readonly death: Death } | { readonly pauseMs: number; readonly isUncounted?: true };

/** How a partition waits for a handler that ignores its signal. */
interface Hold {
  readonly holdUntil: AbortSignal;
  readonly onStuck: (() => void) | undefined;
}

/** Runs the handler for all partitions of a consumer. Owns the concurrency slots, the retry policy and the counters. */
export class Handling {
  readonly counts = { running: 0, handled: 0, retried: 0, dead: 0 };
  readonly parts: HandlingParts;
  readonly intake = new Intake(() => this.#line.size + this.#burying > 0);
  /** The FIFO queue of callers that wait for a slot. */
  readonly #line = new LinkedMap<() => void, () => void>();
  #burying = 0;

  constructor(parts: HandlingParts) {
    this.parts = parts;
  }

  /** Runs `work` in one of the `concurrency` slots. `work` may call `release` to free the slot early. */
  async inPlace<Result>(work: (leave: () => void) => Promise<Result>): Promise<Result> {
    if (this.counts.running < this.parts.rules.concurrency) this.counts.running++;
    else await new Promise<void>((resolve) => this.#line.set(resolve, resolve));
    let hasPlace = true;
    const leave = (): void => {
      if (!hasPlace) return;
      hasPlace = false;
      const next = this.#line.first;
      if (next === undefined) this.counts.running--;
      else if (this.#line.delete(next)) next();
      this.intake.admit();
    };
    try {
      return await work(leave);
    } finally {
      leave();
    }
  }

  /** Calls the handler once for a record. @throws the handler's error */
  async attempt(
    info: StreamInfo,
    original: Original,
    delivery: Delivery & { readonly query?: Query },
    hold: Hold,
  ): Promise<void> {
    const { stream, group, rules, schema, handler, runner } = this.parts;
    const copy = { ...original.record, headers: { ...original.record.headers } }; // the handler may mutate the record
    const plain = toRecord(copy, original.partition, positionHead(info, original.partition), this.parts.format);
    checkRounding(plain, stream, this.parts.warnOnce);
    const record = schema === undefined ? plain : await unlessAborted(parseRecord(schema, plain), hold.holdUntil);
    const item = `the record ${record.id}`;
    const what = `the handler of the group ${group} for ${item}`;
    // A rollback undoes the work of a stuck handler, and its open transaction would hold up the whole partition.
    const holdMs = delivery.query === undefined ? rules.maxStuckMs : 0;
    await trace(handlings, { stream, group, record, attempt: delivery.attempt }, () =>
      runner.run({ what, item, holdMs, signal: delivery.signal, ...hold }, (attempt) =>
        handler(record, rules.timeoutMs === Infinity ? delivery : { ...delivery, signal: attempt.signal }),
      ),
    );
  }

  /** Reports a failed attempt, and decides what comes next. */
  judge({ record, partition }: Original, attempt: number, error: unknown, isCrash = false): Verdict {
    const { link, stream, group, rules, report } = this.parts;
    // A record in a newer format is retried until a newer program handles it.
    const isNewer = causesOf(error).some((cause) => isQuorateError(cause, 'unknown-format'));
    const limit = isCrash ? rules.maxCrashes : rules.maxAttempts;
    const verdict = verdictOf(error, attempt, { ...rules, maxAttempts: isNewer ? Infinity : limit }, link.random);
    // A projection has no attempt limit, and counts attempts only to let other keys overtake.
    if (rules.mayGiveUp && !rules.countsDelays && verdict.putOffMs !== undefined)
      return { pauseMs: verdict.putOffMs, isUncounted: true };
    const isDead = rules.mayGiveUp && verdict.isDead;
    report(error, { stream, group, id: record.id, partition, offset: record.offset, attempt, isDead });
    if (isDead) return { death: deathOf(attempt, error) };
    this.counts.retried++;
    return { pauseMs: verdict.pauseMs };
  }

  /** Appends a dead letter. If this throws, the position must not advance past the record. */
  async bury(letterId: string, original: Original, death: Death, signal: AbortSignal): Promise<void> {
    this.#burying++;
    try {
      await this.parts.dead.append({ records: [toLetter(letterId, original, death)], expected: null, signal });
    } finally {
      this.#burying--;
      this.intake.admit();
    }
    this.counts.dead++;
  }
}
