import { MAX_BATCH, type JobLimits, type JobRate } from '../engine.js';
import type { Session } from './session.js';
import { sql, textOf, type Sql } from '../../../io/sql/template.js';

/** What rounding may add to a debt, in milliseconds. */
const SLACK_MS = 0.001;

/** The bucket of a queue, or of the line of a key. Its debt would mean something else in another window. */
const nameOf = (owner: string, { windowMs }: JobRate): string => `${windowMs}:${owner}`;

/** The rates of a queue during one claim, which has its lock. */
export class Buckets {
  readonly #session: Session;
  readonly #queue: string;
  readonly #limits: JobLimits;
  readonly #now: number;
  /** How long each bucket that was read takes to be full. */
  readonly #debts = new Map<string, number>();
  readonly #charged = new Set<string>();

  constructor(session: Session, queue: string, limits: JobLimits, now: number) {
    this.#session = session;
    this.#queue = queue;
    this.#limits = limits;
    this.#now = now;
  }

  /** Reads the buckets of the queue and of some keys. */
  async read(lines: readonly string[]): Promise<void> {
    const { rate, keyRate } = this.#limits;
    const ofKeys = keyRate ? lines.map((line) => nameOf(line, keyRate)) : [];
    const names = [...(rate ? [nameOf(this.#queue, rate)] : []), ...ofKeys].filter((name) => !this.#debts.has(name));
    const table = this.#session.table('rates');
    const rows = await this.#session.each(
      names,
      (part) => sql`SELECT line, full_at FROM ${table} WHERE line IN (${part})`,
    );
    for (const name of names) this.#debts.set(name, 0);
    for (const row of rows) this.#debts.set(textOf(row['line']), Math.max(0, Number(row['full_at']) - this.#now));
  }

  /** How long the queue must wait for its next start. */
  get waitMs(): number {
    return this.#waitMs(this.#queue, this.#limits.rate);
  }

  /** The same for a key. */
  waitMsOf(line: string | null): number {
    return line === null ? 0 : this.#waitMs(line, this.#limits.keyRate);
  }

  /** Counts a start. */
  charge(line: string | null): void {
    this.#charge(this.#queue, this.#limits.rate);
    if (line !== null) this.#charge(line, this.#limits.keyRate);
  }

  async write(): Promise<void> {
    const rows = Array.from(this.#charged, (line) => ({
      line,
      queue: this.#queue,
      full_at: this.#now + this.#debts.get(line)!,
    }));
    await this.#session.upsert('rates', 'line', 'full_at', rows);
    if (rows.length > 0 && this.#limits.keyRate) await removeFullBuckets(this.#session, this.#queue);
  }

  #waitMs(owner: string, rate: JobRate | undefined): number {
    if (rate === undefined) return 0;
    return Math.max(
      0,
      Math.ceil(this.#debts.get(nameOf(owner, rate))! - rate.windowMs + rate.windowMs / rate.limit - SLACK_MS),
    );
  }

  #charge(owner: string, rate: JobRate | undefined): void {
    if (rate === undefined) return;
    const name = nameOf(owner, rate);
    this.#debts.set(name, this.#debts.get(name)! + rate.windowMs / rate.limit);
    this.#charged.add(name);
  }
}

/** A query for the first full buckets of a queue, and the expired receipts of its claims. */
export function fullBuckets(session: Session, queue: string, limit: number): Sql {
  const rates = session.table('rates', 'by_order');
  return session.first(
    limit,
    sql`SELECT line FROM ${rates} WHERE queue = ${queue} AND full_at <= ${session.now} ORDER BY full_at`,
  );
}

/** Removes as many full buckets as one claim can make. Needs the lock of the queue. */
export async function removeFullBuckets(session: Session, queue: string): Promise<void> {
  const rows = await session.run`${fullBuckets(session, queue, MAX_BATCH)}`;
  await session.delete(
    'rates',
    'line',
    rows.map((row) => textOf(row['line'])),
  );
}
