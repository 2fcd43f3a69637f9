import { crc32 } from '../../../base/core/crc32.js';
import type { Database } from '../../../io/sql/database.js';
import type { Query } from '../../../io/sql/query.js';
import { statement, type Statement } from '../../../io/sql/statement.js';
import { SqlTable, type ColumnTypes } from '../../../io/sql/table.js';

/** A row: who has a range, or that a relay is there (`name` is `owner` then). Owners count `renewals` up while they live. */
interface Lease {
  readonly name: string;
  /** Empty for a range that is free. */
  readonly owner: string;
  readonly renewals: number;
}

interface HeldRange {
  readonly range: number;
  /** Whether it goes to another relay once the messages under way have ended. */
  readonly isLeaving: boolean;
}

/**
 * Divides the ranges of keys among the relays of all processes, by leases in the database. A relay takes over from one that renewed nothing for
 * `ttlMs` by its own clock, so clocks need not agree.
 */
export class RangeLeases {
  readonly #database: Database;
  readonly #owner: string;
  readonly #ttlMs: number;
  readonly #insert: Statement;
  readonly #select: Statement;
  readonly #pass: Statement;
  readonly #renewAll: Statement;
  readonly #remove: Statement;
  /** What was seen of each lease, and since when. */
  #seen = new Map<string, { readonly lease: Lease; readonly since: number }>();
  #held: readonly HeldRange[] = [];
  #heldUntil = -Infinity;
  #renewAt = -Infinity;

  /** @param owner - a name that no other relay has */
  constructor(database: Database, table: string, owner: string, ttlMs: number) {
    const { dialect } = database;
    this.#database = database;
    this.#owner = owner;
    this.#ttlMs = ttlMs;
    const [ignore, unlessThere] = dialect === 'mysql' ? [' IGNORE', ''] : ['', ' ON CONFLICT DO NOTHING'];
    const lock = dialect === 'sqlite' ? '' : ' FOR UPDATE'; // one relay after another
    const prepare = (text: string): Statement => statement(dialect, text);
    this.#insert = prepare(`INSERT${ignore} INTO ${table} (name, owner, renewals) VALUES ($1, $2, 0)${unlessThere}`);
    this.#select = prepare(`SELECT name, owner, renewals FROM ${table} ORDER BY name${lock}`);
    this.#pass = prepare(`UPDATE ${table} SET owner = $2, renewals = renewals + 1 WHERE name = $1`);
    this.#renewAll = prepare(`UPDATE ${table} SET renewals = renewals + 1 WHERE owner = $1`);
    this.#remove = prepare(`DELETE FROM ${table} WHERE name = $1`);
  }

  /** The ranges from which this relay may take messages. */
  get open(): readonly number[] {
    return this.#current.filter(({ isLeaving }) => !isLeaving).map(({ range }) => range);
  }

  /** Whether this relay has a range, and no other one does. */
  has(range: number): boolean {
    return this.#current.some((held) => held.range === range);
  }

  get #current(): readonly HeldRange[] {
    return this.#database.clock.now() < this.#heldUntil ? this.#held : [];
  }

  /**
   * Renews the leases when it is time to, takes over ranges that are free, and passes on those that are due to others.
   *
   * @param isBusy - whether messages of a range are under way: it is kept until they are not
   */
  async renew(isBusy: (range: number) => boolean): Promise<void> {
    const now = this.#database.clock.now();
    if (now < this.#renewAt) return;
    const held = await this.#database.transaction((query) => this.#divide(query, now, isBusy));
    this.#held = held;
    this.#heldUntil = now + this.#ttlMs;
    this.#renewAt = now + this.#ttlMs / 3;
  }

  async #divide(query: Query, now: number, isBusy: (range: number) => boolean): Promise<readonly HeldRange[]> {
    const leases = await this.#readAll(query);
    this.#note(leases);
    const relays = leases.filter((lease) => lease.name === lease.owner);
    const living = relays.filter((lease) => this.#isAlive(lease, now));
    for (const { name } of relays.filter((lease) => !living.includes(lease))) await this.#remove(query, name);
    const held: HeldRange[] = [];
    for (let range = 0; range < RANGES; range++) {
      const lease = leases.find(({ name }) => name === nameOf(range))!;
      const isMine = lease.owner === this.#owner;
      const isDue = living[range % living.length]!.name === this.#owner;
      if (isMine && !isDue && !isBusy(range)) await this.#pass(query, lease.name, '');
      else if (isMine) held.push({ range, isLeaving: !isDue });
      else if (isDue && !this.#isAlive(lease, now)) {
        await this.#pass(query, lease.name, this.#owner);
        held.push({ range, isLeaving: false });
      }
    }
    await this.#renewAll(query, this.#owner);
    return held;
  }

  /** All rows, after adding those that are missing. */
  async #readAll(query: Query): Promise<readonly Lease[]> {
    const leases = await this.#read(query);
    const names = Array.from({ length: RANGES }, (_, range) => nameOf(range));
    const missing = [this.#owner, ...names].filter((name) => !leases.some((lease) => lease.name === name));
    for (const name of missing) await this.#insert(query, name, name === this.#owner ? name : '');
    return missing.length === 0 ? leases : this.#read(query);
  }

  async #read(query: Query): Promise<readonly Lease[]> {
    const rows = await this.#select(query);
    return rows.map(({ name, owner, renewals }) => ({
      name: String(name),
      owner: String(owner),
      renewals: Number(renewals),
    }));
  }

  /** Remembers since when each lease is as it is. */
  #note(leases: readonly Lease[]): void {
    const now = this.#database.clock.now(); // the owner may have renewed it until now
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

  /** Lets others have the ranges at once. */
  async release(): Promise<void> {
    this.#heldUntil = -Infinity;
    await this.#database.transaction(async (query) => {
      const mine = (await this.#read(query)).filter(({ owner }) => owner === this.#owner);
      for (const { name, owner } of mine)
        await (name === owner ? this.#remove(query, name) : this.#pass(query, name, ''));
    });
  }
}

export function leaseTable(database: Database, name: string): SqlTable {
  const columns = ({ name: type }: ColumnTypes): readonly string[] => [
    `name ${type} NOT NULL PRIMARY KEY`,
    `owner ${type} NOT NULL`,
    'renewals bigint NOT NULL',
  ];
  return new SqlTable(database, name, columns, null);
}

/** The name of a range in the table. */
function nameOf(range: number): string {
  return `range ${range}`;
}

/** Into how many ranges keys are divided: so many processes can share the work. Stored with each message, so it stays. */
const RANGES = 16;

const encoder = new TextEncoder();

/** The range of a key: the same in all processes and versions. */
export function rangeOf(key: string): number {
  return crc32(encoder.encode(key)) % RANGES;
}
