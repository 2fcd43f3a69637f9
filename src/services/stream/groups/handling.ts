import { LinkedMap } from '../../../base/collections/linked-map.js';
import { isQuorateError } from '../../../base/core/errors.js';
import { causesOf, retryAfterOf } from '../../../base/core/reason.js';
import type { Report } from '../../../base/core/report.js';
import type { StandardSchema } from '../../../base/core/standard-schema.js';
import { backOffMs, deferred, soon, withLimit } from '../../../base/waiting/index.js';
import { trace } from '../../../io/requests/traced.js';
import type { Query } from '../../../io/sql/query.js';
import type { Appender } from '../appender.js';
import type { StreamInfo } from '../engine.js';
import type { StreamLink } from '../log.js';
import { positionHead } from '../position.js';
import { parseRecord, toRecord, type StreamRecord } from '../record.js';
import { handlings } from '../traced.js';
import { deathOf, toLetter, type Death, type Original } from './dead-letters.js';
import { Intake } from './intake.js';
import type { ConsumerRules, Delivery, FailedRecord } from './rules.js';

/** What a {@link Handling} is made with. */
interface HandlingParts {
  readonly link: StreamLink;
  readonly stream: string;
  readonly group: string;
  /** A projection may not give up, since a dead letter would be a gap. */
  readonly rules: ConsumerRules & { readonly mayGiveUp: boolean };
  readonly schema: StandardSchema | undefined;
  readonly handler: (record: StreamRecord, delivery: Delivery) => unknown;
  readonly dead: Appender;
  readonly report: Report<[FailedRecord]>;
}

/** What to do after a failed attempt. */
export type Verdict = { readonly death: Death } | { readonly pauseMs: number };

/** A turn of the event loop in which handlers have begun. */
interface Turn {
  readonly since: number;
  readonly ended: Promise<void>;
}

/** A turn takes no more handlers after so many milliseconds, since leases and positions need the next one. */
const TURN_MS = 10;

/** What all partitions of a consumer share: the handler, its places, the rules for failures, and the counts. */
export class Handling {
  readonly counts = { running: 0, handled: 0, retried: 0, dead: 0 };
  readonly parts: HandlingParts;
  readonly intake = new Intake(() => this.#line.size + this.#burying > 0);
  /** Those who wait for a place, the first one first. */
  readonly #line = new LinkedMap<() => void, () => void>();
  #turn: Turn | undefined;
  #burying = 0;

  constructor(parts: HandlingParts) {
    this.parts = parts;
  }

  /** Runs some work in one of `concurrency` places. */
  async inPlace<Result>(work: () => Promise<Result>): Promise<Result> {
    if (this.counts.running < this.parts.rules.concurrency) this.counts.running++;
    else await new Promise<void>((resolve) => this.#line.set(resolve, resolve));
    try {
      return await work();
    } finally {
      const next = this.#line.first;
      if (next === undefined) this.counts.running--;
      else if (this.#line.delete(next)) next();
      this.intake.admit();
    }
  }

  /** One attempt. @throws what the handler throws */
  async attempt(info: StreamInfo, original: Original, delivery: Delivery & { readonly query?: Query }): Promise<void> {
    const { link, stream, group, rules, schema, handler } = this.parts;
    const copy = { ...original.record, headers: { ...original.record.headers } }; // the handler may change it
    const plain = toRecord(copy, original.partition, positionHead(info, original.partition));
    const record = schema === undefined ? plain : await parseRecord(schema, plain);
    while (this.#turn !== undefined && link.clock.now() - this.#turn.since >= TURN_MS) await this.#turn.ended;
    this.#turn ??= this.#beginTurn();
    delivery.signal.throwIfAborted();
    const { timeoutMs } = rules;
    const limit = { clock: link.clock, timeoutMs, signal: delivery.signal, what: `the handler of the group ${group}` };
    await trace(handlings, { stream, group, record, attempt: delivery.attempt }, async () =>
      timeoutMs === Infinity
        ? handler(record, delivery)
        : withLimit(limit, (signal) => handler(record, { ...delivery, signal })),
    );
  }

  /** Reports a failed attempt, and decides what comes next. */
  judge({ record, partition }: Original, attempt: number, error: unknown): Verdict {
    const { link, stream, group, rules, report } = this.parts;
    const has = (code: string): boolean => causesOf(error).some((cause) => isQuorateError(cause, code));
    // A record that a newer program wrote waits for such a program.
    const isDead = rules.mayGiveUp && (has('final') || (attempt >= rules.maxAttempts && !has('unknown-format')));
    report(error, { stream, group, id: record.id, partition, offset: record.offset, attempt, isDead });
    if (isDead) return { death: deathOf(attempt, error) };
    this.counts.retried++;
    return { pauseMs: Math.max(backOffMs(rules, attempt, link.random), retryAfterOf(error) ?? 0) };
  }

  /** Appends a dead letter. @throws if that fails, and then the position must not pass the record */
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

  #beginTurn(): Turn {
    const { clock } = this.parts.link;
    const { promise, resolve } = deferred();
    soon(clock, () => ((this.#turn = undefined), resolve()));
    return { since: clock.now(), ended: promise };
  }
}
