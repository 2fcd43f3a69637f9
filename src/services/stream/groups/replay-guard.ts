/**
 * Keeps an exactly-once consumer from applying a record twice when it is both reread from the stream and replayed as a
 * dead letter.
 */
import { autocommitWrite } from '../../../engines/sql/autocommit.ts';
import { scopeToCall } from '../../../engines/sql/pool-share.ts';
import type { Query, Row } from '../../../engines/sql/query.ts';
import { statement } from '../../../engines/sql/statement.ts';
import { textOf } from '../../../engines/sql/template.ts';
import type { StreamInfo } from '../engine.ts';
import type { Log } from '../log.ts';
import type { Offsets } from '../position.ts';
import { fingerprintOf } from '../truncation-check.ts';
import { decodeDeadLetter, type OriginalRecord } from './dead-letters.ts';
import { findDeadRange } from './group.ts';
import { rowName, type PositionTable } from './position-table.ts';

/**
 * The width of the column `name`. Truncation may cut the offset off a long name, which is safe because the record's
 * checksum covers the offset.
 */
const NAME_WIDTH = 128;

/**
 * A restore or a seek can rewind a consumer past records that are already dead letters. Each such record gets a row in
 * the position table, with its offset in the column `place`. The first transaction that applies the record sets that
 * row's `seek` column to `applied`, and later ones skip the record.
 */
export class DeadLetterReplayGuard {
  readonly #table: PositionTable;
  readonly #stream: StreamInfo;
  readonly #group: string;
  /** The offsets of the records, by the names of their rows. */
  readonly #offsetsByRow = new Map<string, number>();

  constructor(table: PositionTable, stream: StreamInfo, group: string) {
    this.#table = table;
    this.#stream = stream;
    this.#group = group;
  }

  /**
   * Adds a deduplication row for each dead letter whose original record is at or after `positions`, and so will be read
   * from the stream again. Returns the affected partitions.
   */
  async add(dead: Log, positions: Offsets, signal: AbortSignal): Promise<Set<number>> {
    const partitions = new Set<number>();
    const range = await findDeadRange(dead, this.#group, signal);
    if (range === undefined) return partitions;
    await this.#table.prepare(rowName(this.#stream, this.#group, 0));
    for (let { from } = range; from < range.until;) {
      const page = await dead.call(signal, (info, signal) => dead.read(info, 0, from, signal));
      for (const letter of page.records.map(decodeDeadLetter)) {
        signal.throwIfAborted();
        const { offset } = letter.record;
        if (offset < (positions.get(letter.partition) ?? Infinity)) continue;
        partitions.add(letter.partition);
        const row = { name: this.#nameOf(letter), owner: '' };
        await autocommitWrite(scopeToCall(this.#table.database), (query) => this.#table.insert(query, row, offset));
      }
      from = page.next > from ? page.next : range.until;
    }
    return partitions;
  }

  /** Reads the rows of one partition, or of all. */
  async load(partition?: number): Promise<void> {
    const [database, { name }] = [scopeToCall(this.#table.database), this.#table];
    const prefix = `${this.#stream.id}/${this.#group}/${partition === undefined ? '' : `${partition}/`}`;
    const select = `SELECT name, place FROM ${name} WHERE substr(name, 1, ${prefix.length}) = $1`;
    const rows = await database.retryConflicts(() => database.connection((query) => this.#run(query, select, prefix)));
    for (const row of rows) this.#offsetsByRow.set(textOf(row['name']), Number(row['place']));
  }

  /** Allows the loaded records at or after `from` to be applied again, as a seek requires. */
  async reset(from: number): Promise<void> {
    for (const [name, offset] of this.#offsetsByRow)
      if (offset >= from)
        await autocommitWrite(scopeToCall(this.#table.database), (query) => this.#mark(query, name, ''));
  }

  /** Returns whether this transaction should apply a record. If the record is guarded, also marks it as applied. */
  async tryClaim(query: Query, original: OriginalRecord): Promise<boolean> {
    if (this.#offsetsByRow.size === 0) return true;
    const name = this.#nameOf(original);
    if (!this.#offsetsByRow.has(name)) return true;
    const lock = this.#table.database.dialect === 'sqlite' ? '' : ' FOR UPDATE';
    const [row] = await this.#run(query, `SELECT seek FROM ${this.#table.name} WHERE name = $1${lock}`, name);
    if (row !== undefined && textOf(row['seek']) !== '') return false;
    await this.#mark(query, name, 'applied');
    return true;
  }

  #mark(query: Query, name: string, mark: '' | 'applied'): Promise<unknown> {
    return this.#run(query, `UPDATE ${this.#table.name} SET seek = '${mark}' WHERE name = $1`, name);
  }

  #nameOf({ record, partition }: OriginalRecord): string {
    const { offset, print: checksum } = fingerprintOf(record);
    return `${rowName(this.#stream, this.#group, partition)}/${checksum}:${offset}`.slice(0, NAME_WIDTH);
  }

  #run(query: Query, text: string, name: string): Promise<readonly Row[]> {
    return statement(this.#table.database.dialect, text)(query, name);
  }
}
