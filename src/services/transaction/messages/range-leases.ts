/**
 * Shares a message table among relays (the background senders of all processes). Message keys are hashed into a fixed
 * number of ranges, and each range is leased to one relay.
 */
import type { Clock } from '../../../core/clock.ts';
import { crc32 } from '../../../core/crc32.ts';
import { encoder } from '../../../core/utf8.ts';
import { expectWork, withSkippedTime } from '../../../core/waiting/index.ts';
import { autocommitWrite } from '../../../engines/sql/autocommit.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { inAppSchema, OWN_SCHEMA, SqlTable, type ColumnTypes } from '../../../engines/sql/table.ts';

/**
 * A row of the lease table: the lease of a range, or a relay's presence (then `name` equals `owner`). A live owner
 * keeps incrementing `renewals`.
 */
interface Lease {
  readonly name: string;
  /** Empty for a range that is free. */
  readonly owner: string;
  readonly renewals: number;
}

interface HeldRange {
  readonly range: number;
  /** Whether the range passes to another relay once its messages in flight have finished. */
  readonly isLeaving: boolean;
}

/** Callbacks of {@link RangeLeases} that concern other relays. */
interface RangeLeaseOptions {
  /** How often the owner calls `renew`. */
  readonly pollMs?: number;
  /** Called for a relay that has stopped renewing its leases. */
  readonly onLost?: (relay: string) => void;
  /** Returns an error if this relay must not run alongside the given live relays. */
  readonly objection?: (relays: readonly string[], hasJoined: boolean) => Error | undefined;
}

/** The table whose keys are divided. */
interface LeasedTable {
  readonly database: Database;
  /** The name of the lease table. */
  readonly leases: string;
  /** Runs a statement, in which `OWN_SCHEMA` stands for the lease table's schema. */
  readonly run: (query: Query, text: string, ...values: readonly unknown[]) => Promise<readonly Row[]>;
}

/**
 * Divides the ranges of keys among the relays of all processes, by leases in the database. A relay takes over a lease
 * that has not changed for `ttlMs` by its own clock, so clocks need not agree. Each change is a single compare-and-set
 * statement, so a relay that freezes holds no lock.
 */
export class RangeLeases {
  readonly #database: Database;
  readonly #clock: Clock;
  readonly #owner: string;
  readonly #ttlMs: number;
  readonly #table: string;
  readonly #run: LeasedTable['run'];
  readonly #options: RangeLeaseOptions;
  /** The last observed value of each lease, and when that value was first seen. */
  #observedLeases = new Map<string, { readonly lease: Lease; readonly since: number }>();
  #heldRanges: readonly HeldRange[] = [];
  #heldUntil = -Infinity;
  #renewAt = -Infinity;

  /** @param owner - a name that no other relay has */
  constructor({ database, leases, run }: LeasedTable, owner: string, ttlMs: number, options: RangeLeaseOptions = {}) {
    this.#database = scopeToCall(database);
    this.#clock = ttlMs > LONG_TTL_MS ? withSkippedTime(database.clock) : database.clock;
    this.#table = OWN_SCHEMA + leases;
    this.#run = run;
    this.#owner = owner;
    this.#ttlMs = ttlMs;
    this.#options = options;
  }

  /** The ranges from which this relay may take messages. */
  get open(): readonly number[] {
    return this.#current.filter(({ isLeaving }) => !isLeaving).map(({ range }) => range);
  }

  /** Whether this relay holds an unexpired lease on the range. */
  has(range: number): boolean {
    return this.#current.some((held) => held.range === range);
  }

  get #current(): readonly HeldRange[] {
    return this.#clock.now() < this.#heldUntil ? this.#heldRanges : [];
  }

  /**
   * Renews the leases if due, acquires free ranges, and hands over ranges that are assigned to other relays.
   *
   * @param isBusy - whether a range has messages in flight, which delays its handover
   * @throws if this relay conflicts with another, after releasing all leases
   */
  async renew(isBusy: (range: number) => boolean): Promise<void> {
    const now = this.#clock.now();
    if (now < this.#renewAt) return;
    const held = await autocommitWrite(this.#database, (query) => this.#rebalance(query, now, isBusy));
    if (held instanceof Error) {
      await this.release();
      throw held;
    }
    this.#heldRanges = held;
    this.#heldUntil = now + this.#ttlMs;
    this.#renewAt = now + this.#ttlMs / 3;
    if (this.#ttlMs > LONG_TTL_MS) expectWork(this.#database.clock, this.#ttlMs / 3, this.#options.pollMs ?? 0);
  }

  async #rebalance(
    query: Query,
    now: number,
    isBusy: (range: number) => boolean,
  ): Promise<readonly HeldRange[] | Error> {
    await this.#run(query, `UPDATE ${this.#table} SET renewals = renewals + 1 WHERE owner = $1`, this.#owner);
    const found = await this.#read(query);
    const conflict = this.#findConflict(found, now);
    if (conflict !== undefined) return conflict;
    const leases = await this.#addMissing(query, found);
    const lateConflict = leases === found ? undefined : this.#findConflict(leases, now);
    if (lateConflict !== undefined) return lateConflict;
    const relays = leases.filter((lease) => lease.name === lease.owner);
    const liveRelays = relays.filter((lease) => this.#isAlive(lease, now));
    const lost = relays.filter((lease) => !liveRelays.includes(lease));
    await this.#compareAndSet(query, `DELETE FROM ${this.#table}`, lost);
    for (const { name } of lost) this.#options.onLost?.(name);
    const isAssigned = (range: number): boolean => liveRelays[range % liveRelays.length]?.name === this.#owner;
    const ranges = rangeLeasesOf(leases);
    const toRelease = ranges.filter(
      (lease, range) => lease.owner === this.#owner && !isAssigned(range) && !isBusy(range),
    );
    const toAcquire = ranges.filter((lease, range) => isAssigned(range) && !this.#isAlive(lease, now));
    // Stop using these ranges before the write, in case its response is lost.
    this.#heldRanges = this.#heldRanges.filter(({ range }) => !toRelease.includes(ranges[range]!));
    await this.#transfer(query, toRelease, '');
    await this.#transfer(query, toAcquire, this.#owner);
    const after = toRelease.length + toAcquire.length === 0 ? ranges : rangeLeasesOf(await this.#read(query));
    return after.flatMap(({ owner }, range) =>
      owner === this.#owner ? [{ range, isLeaving: !isAssigned(range) }] : [],
    );
  }

  /** Records which leases have changed, and returns an error if this relay conflicts with another live relay. */
  #findConflict(leases: readonly Lease[], now: number): Error | undefined {
    this.#observe(leases);
    const liveRelays = leases.filter((lease) => lease.name === lease.owner && this.#isAlive(lease, now));
    const names = liveRelays.map(({ name }) => name);
    return this.#options.objection?.(names, names.includes(this.#owner));
  }

  #transfer(query: Query, leases: readonly Lease[], owner: string): Promise<void> {
    return this.#compareAndSet(query, `UPDATE ${this.#table} SET owner = $1, renewals = renewals + 1`, leases, owner);
  }

  /** Applies `change` to the leases that are unchanged since they were read. */
  async #compareAndSet(
    query: Query,
    change: string,
    leases: readonly Lease[],
    ...values: readonly string[]
  ): Promise<void> {
    if (leases.length === 0) return;
    const conditions = leases.map(({ renewals }, i) => `(name = $${values.length + i + 1} AND renewals = ${renewals})`);
    await this.#run(query, `${change} WHERE ${conditions.join(' OR ')}`, ...values, ...leases.map(({ name }) => name));
  }

  /** Inserts any missing rows, and returns all rows. */
  async #addMissing(query: Query, leases: readonly Lease[]): Promise<readonly Lease[]> {
    const missing = [...RANGE_NAMES, this.#owner].filter((name) => !leases.some((lease) => lease.name === name));
    if (missing.length === 0) return leases;
    const [ignore, onConflict] = this.#database.dialect === 'mysql' ? [' IGNORE', ''] : ['', ' ON CONFLICT DO NOTHING'];
    const rows = missing.map((_, i) => `($${2 * i + 1}, $${2 * i + 2}, 0)`).join(', ');
    const insert = `INSERT${ignore} INTO ${this.#table} (name, owner, renewals) VALUES ${rows}${onConflict}`;
    await this.#run(query, insert, ...missing.flatMap((name) => [name, name === this.#owner ? name : '']));
    return this.#read(query);
  }

  async #read(query: Query): Promise<readonly Lease[]> {
    const rows = await this.#run(query, `SELECT name, owner, renewals FROM ${this.#table} ORDER BY name`);
    return rows.map(({ name, owner, renewals }) => ({
      name: String(name),
      owner: String(owner),
      renewals: Number(renewals),
    }));
  }

  /** Records when each lease was last seen to change. */
  #observe(leases: readonly Lease[]): void {
    // Take the time after the read, because the owner may have renewed just before the read returned.
    const now = this.#clock.now();
    const entries = leases.map((lease) => {
      const seen = this.#observedLeases.get(lease.name);
      const isSame = seen?.lease.owner === lease.owner && seen.lease.renewals === lease.renewals;
      return [lease.name, isSame ? seen : { lease, since: now }] as const;
    });
    this.#observedLeases = new Map(entries);
  }

  /** Whether a lease has an owner that renewed it a short time ago. */
  #isAlive({ name, owner }: Lease, now: number): boolean {
    if (owner === this.#owner) return true;
    return owner !== '' && now - this.#observedLeases.get(name)!.since < this.#ttlMs;
  }

  /** Releases all ranges, so that other relays can take them at once. */
  async release(): Promise<void> {
    this.#heldUntil = -Infinity;
    await autocommitWrite(this.#database, async (query) => {
      await this.#run(query, `DELETE FROM ${this.#table} WHERE name = $1`, this.#owner);
      await this.#run(
        query,
        `UPDATE ${this.#table} SET owner = '', renewals = renewals + 1 WHERE owner = $1`,
        this.#owner,
      );
    });
  }
}

export function leaseTable(database: Database, name: string): SqlTable {
  const columns = ({ name: type }: ColumnTypes): readonly string[] => [
    `name ${type} NOT NULL PRIMARY KEY`,
    `owner ${type} NOT NULL`,
    'renewals bigint NOT NULL',
  ];
  const table = new SqlTable(database, inAppSchema(database, name), columns, null);
  table.isDisposable = true;
  return table;
}

/** The leases of the ranges, in their order. */
function rangeLeasesOf(leases: readonly Lease[]): readonly Lease[] {
  return RANGE_NAMES.map((name) => leases.find((lease) => lease.name === name)!);
}

/**
 * The number of key ranges, and so the maximum number of relays that can share the work. Must not change, because each
 * message stores its range.
 */
const RANGE_COUNT = 16;

/** A longer lease keeps running while a simulation skips idle time. A shorter one stands still. */
const LONG_TTL_MS = 180_000;

/** The names of the ranges in the table. */
const RANGE_NAMES = /* @__PURE__ */ Array.from({ length: RANGE_COUNT }, (_, range) => `range ${range}`);

/** The range of a key: the same in all processes and versions. */
export function rangeOf(key: string): number {
  return crc32(encoder.encode(key)) % RANGE_COUNT;
}
