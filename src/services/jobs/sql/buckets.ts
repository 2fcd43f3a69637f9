import { sql, textOf, type Sql } from '../../../engines/sql/template.ts';
import { MAX_BATCH, type JobLimits, type JobRate } from '../engine.ts';
import type { JobSession } from './session.ts';

/** The tolerance for rounding errors in a bucket's refill time. */
const SLACK_MS = 0.001;

/**
 * The name of a queue's or key's bucket. It includes the window, because the stored refill time is only meaningful for
 * that window.
 */
const nameOf = (queueOrKey: string, { windowMs }: JobRate): string => `${windowMs}:${queueOrKey}`;

/**
 * The token buckets of a queue and its keys, cached during one claim. They are stored in the table `rates`, with each
 * bucket's name in the column `line`. The claim must hold the queue lock.
 */
export class Buckets {
  readonly #session: JobSession;
  readonly #queue: string;
  readonly #limits: JobLimits;
  readonly #now: number;
  /** The time until each loaded bucket is full again. */
  readonly #refillMs = new Map<string, number>();
  readonly #chargedBuckets = new Set<string>();

  constructor(session: JobSession, queue: string, limits: JobLimits, now: number) {
    this.#session = session;
    this.#queue = queue;
    this.#limits = limits;
    this.#now = now;
  }

  /** Reads the buckets of the queue and of some keys. */
  async read(keys: readonly string[]): Promise<void> {
    const { rate, keyRate } = this.#limits;
    const keyBuckets = keyRate ? keys.map((key) => nameOf(key, keyRate)) : [];
    const names = [...(rate ? [nameOf(this.#queue, rate)] : []), ...keyBuckets].filter(
      (name) => !this.#refillMs.has(name),
    );
    const table = this.#session.table('rates');
    const rows = await this.#session.runBatched(
      names,
      (batch) => sql`SELECT line, full_at FROM ${table} WHERE line IN (${batch})`,
    );
    for (const name of names) this.#refillMs.set(name, 0);
    for (const row of rows) this.#refillMs.set(textOf(row['line']), Math.max(0, Number(row['full_at']) - this.#now));
  }

  /** How long the queue must wait for its next start. */
  get waitMs(): number {
    return this.#waitMs(this.#queue, this.#limits.rate);
  }

  /** How long a key must wait for its next start. */
  waitMsOf(key: string | null): number {
    return key === null ? 0 : this.#waitMs(key, this.#limits.keyRate);
  }

  /** Takes one token from the queue's bucket, and one from the key's. */
  charge(key: string | null): void {
    this.#charge(this.#queue, this.#limits.rate);
    if (key !== null) this.#charge(key, this.#limits.keyRate);
  }

  async write(): Promise<void> {
    const rows = Array.from(this.#chargedBuckets, (name) => ({
      line: name,
      queue: this.#queue,
      full_at: this.#now + this.#refillMs.get(name)!,
    }));
    await this.#session.upsert('rates', 'line', 'full_at', rows);
    if (rows.length > 0 && this.#limits.keyRate) await removeFullBuckets(this.#session, this.#queue);
  }

  #waitMs(queueOrKey: string, rate: JobRate | undefined): number {
    if (rate === undefined) return 0;
    return Math.max(
      0,
      Math.ceil(this.#refillMs.get(nameOf(queueOrKey, rate))! - rate.windowMs + rate.windowMs / rate.limit - SLACK_MS),
    );
  }

  #charge(queueOrKey: string, rate: JobRate | undefined): void {
    if (rate === undefined) return;
    const name = nameOf(queueOrKey, rate);
    this.#refillMs.set(name, this.#refillMs.get(name)! + rate.windowMs / rate.limit);
    this.#chargedBuckets.add(name);
  }
}

/**
 * A query for a queue's expired rows in `rates`: full buckets, and the rows that deduplicate retried claims, which
 * share the table.
 */
export function fullBuckets(session: JobSession, queue: string, limit: number): Sql {
  const rates = session.table('rates', 'by_order');
  return session.first(
    limit,
    sql`SELECT line FROM ${rates} WHERE queue = ${queue} AND full_at <= ${session.now} ORDER BY full_at`,
  );
}

/** Removes up to `MAX_BATCH` full buckets, as many as one claim can create. Requires the queue lock. */
export async function removeFullBuckets(session: JobSession, queue: string): Promise<void> {
  const rows = await session.run`${fullBuckets(session, queue, MAX_BATCH)}`;
  await session.delete(
    'rates',
    'line',
    rows.map((row) => textOf(row['line'])),
  );
}
