import { crc32 } from '../../../base/core/crc32.js';
import { encoder } from '../../../base/core/utf8.js';
import { writeAlone } from '../../../io/sql/autocommit.js';
import type { Database } from '../../../io/sql/database.js';
import type { Query, Row } from '../../../io/sql/query.js';
import { forCall } from '../../../io/sql/share.js';
import { statement } from '../../../io/sql/statement.js';
import { inAppSchema, SqlTable, type ColumnTypes } from '../../../io/sql/table.js';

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
interface Others {
  /** Called for a relay that has stopped renewing its leases. */
  readonly onLost?: (relay: string) => void;
  /** Returns an error if this relay must not run alongside the given live relays. */
  readonly objection?: (relays: readonly string[], hasJoined: boolean) => Error | undefined;
}

/**
 * Divides the ranges of keys among the relays of all processes, by leases in the database. A relay takes over a lease
 * that has not changed for `ttlMs` by its own clock, so clocks need not agree. Each change is a single compare-and-set
 * statement, so a relay that freezes holds no lock.
 */
export class RangeLeases {
  readonly #database: Database;
  readonly #owner: string;
  readonly #ttlMs: number;
  readonly #table: string;
  readonly #others: Others;
  /** The last observed value of each lease, and when that value was first seen. */
  #seen = new Map<string, { readonly lease: Lease; readonly since: number }>();
  #held: readonly HeldRange[] = [];
  #heldUntil = -Infinity;
  #renewAt = -Infinity;

  /** @param owner - a name that no other relay has */
  constructor(database: Database, table: string, owner: string, ttlMs: number, others: Others = {}) {
    this.#database = forCall(database);
    this.#table = table;
    this.#owner = owner;
    this.#ttlMs = ttlMs;
    this.#others = others;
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
    return this.#database.clock.now() < this.#heldUntil ? this.#held : [];
  }

  /**
   * Renews the leases if due, acquires free ranges, and hands over ranges that are assigned to other relays.
   *
   * @param isBusy - whether a range has messages in flight, which delays its handover
   * @throws if this relay conflicts with another, after releasing all leases
   */
  async renew(isBusy: (range: number) => boolean): Promise<void> {
    const now = this.#database.clock.now();
    if (now < this.#renewAt) return;
    const held = await writeAlone(this.#database, (query) => this.#divide(query, now, isBusy));
    if (held instanceof Error) {
      await this.release();
      throw held;
    }
    this.#held = held;
    this.#heldUntil = now + this.#ttlMs;
    this.#renewAt = now + this.#ttlMs / 3;
  }

  async #divide(query: Query, now: number, isBusy: (range: number) => boolean): Promise<readonly HeldRange[] | Error> {
    await this.#run(query, `UPDATE ${this.#table} SET renewals = renewals + 1 WHERE owner = $1`, this.#owner);
    const found = await this.#read(query);
    const objection = this.#objection(found, now);
    if (objection !== undefined) return objection;
    const leases = await this.#addMissing(query, found);
    const lateObjection = leases === found ? undefined : this.#objection(leases, now);
    if (lateObjection !== undefined) return lateObjection;
    const relays = leases.filter((lease) => lease.name === lease.owner);
    const living = relays.filter((lease) => this.#isAlive(lease, now));
    const lost = relays.filter((lease) => !living.includes(lease));
    await this.#change(query, `DELETE FROM ${this.#table}`, lost);
    for (const { name } of lost) this.#others.onLost?.(name);
    const isDue = (range: number): boolean => living[range % living.length]?.name === this.#owner;
    const ranges = rangesIn(leases);
    const given = ranges.filter((lease, range) => lease.owner === this.#owner && !isDue(range) && !isBusy(range));
    const taken = ranges.filter((lease, range) => isDue(range) && !this.#isAlive(lease, now));
    this.#held = this.#held.filter(({ range }) => !given.includes(ranges[range]!)); // before the write, in case its response is lost
    await this.#pass(query, given, '');
    await this.#pass(query, taken, this.#owner);
    const after = given.length + taken.length === 0 ? ranges : rangesIn(await this.#read(query));
    return after.flatMap(({ owner }, range) => (owner === this.#owner ? [{ range, isLeaving: !isDue(range) }] : []));
  }

  /** Records the leases, and checks whether this relay conflicts with a live one. */
  #objection(leases: readonly Lease[], now: number): Error | undefined {
    this.#note(leases);
    const living = leases.filter((lease) => lease.name === lease.owner && this.#isAlive(lease, now));
    const names = living.map(({ name }) => name);
    return this.#others.objection?.(names, names.includes(this.#owner));
  }

  #pass(query: Query, leases: readonly Lease[], owner: string): Promise<void> {
    return this.#change(query, `UPDATE ${this.#table} SET owner = $1, renewals = renewals + 1`, leases, owner);
  }

  /** Applies `change` to the leases that are unchanged since they were read. */
  async #change(query: Query, change: string, leases: readonly Lease[], ...values: readonly string[]): Promise<void> {
    if (leases.length === 0) return;
    const which = leases.map(({ renewals }, i) => `(name = $${values.length + i + 1} AND renewals = ${renewals})`);
    await this.#run(query, `${change} WHERE ${which.join(' OR ')}`, ...values, ...leases.map(({ name }) => name));
  }

  #run(query: Query, text: string, ...values: readonly unknown[]): Promise<readonly Row[]> {
    return statement(this.#database.dialect, text)(query, ...values);
  }

  /** Inserts any missing rows, and returns all rows. */
  async #addMissing(query: Query, leases: readonly Lease[]): Promise<readonly Lease[]> {
    const missing = [...NAMES, this.#owner].filter((name) => !leases.some((lease) => lease.name === name));
    if (missing.length === 0) return leases;
    const [ignore, unlessThere] =
      this.#database.dialect === 'mysql' ? [' IGNORE', ''] : ['', ' ON CONFLICT DO NOTHING'];
    const rows = missing.map((_, i) => `($${2 * i + 1}, $${2 * i + 2}, 0)`).join(', ');
    const insert = `INSERT${ignore} INTO ${this.#table} (name, owner, renewals) VALUES ${rows}${unlessThere}`;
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
  #note(leases: readonly Lease[]): void {
    const now = this.#database.clock.now(); // the owner may have renewed just before the read returned
    const entries = leases.map((lease) => {
      const seen = this.#seen.get(lease.name);
      const isSame = seen?.lease.owner === lease.owner && seen.lease.renewals === lease.renewals;
      return [lease.name, isSame ? seen : { lease, since: now }] as const;
    });
    this.#seen = new Map(entries);
  }

  /** Whether a lease has an owner that renewed it a short time ago. */
  #isAlive({ name, owner }: Lease, now: number): boolean {
    if (owner === this.#owner) return true;
    return owner !== '' && now - this.#seen.get(name)!.since < this.#ttlMs;
  }

  /** Releases all ranges, so that other relays can take them at once. */
  async release(): Promise<void> {
    this.#heldUntil = -Infinity;
    await writeAlone(this.#database, async (query) => {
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
  return new SqlTable(database, inAppSchema(database, name), columns, null);
}

/** The leases of the ranges, in their order. */
function rangesIn(leases: readonly Lease[]): readonly Lease[] {
  return NAMES.map((name) => leases.find((lease) => lease.name === name)!);
}

/**
 * The number of key ranges, and so the maximum number of relays that can share the work. Must not change, because each
 * message stores its range.
 */
const RANGES = 16;

/** The names of the ranges in the table. */
const NAMES = /* @__PURE__ */ Array.from({ length: RANGES }, (_, range) => `range ${range}`);

/** The range of a key: the same in all processes and versions. */
export function rangeOf(key: string): number {
  return crc32(encoder.encode(key)) % RANGES;
}
