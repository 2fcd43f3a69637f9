import type { Query, Row } from '../../../engines/sql/query.ts';
import { checkName } from '../../../engines/sql/table.ts';
import { COLUMNS, MessageTable, toMessage, type NewMessage, type StoredMessage } from './message-table.ts';

/** How many ids are read at once. */
const PAGE_SIZE = 500;

/**
 * A producer's half messages, which are stored but not sent until their local transactions commit. Calls with the same
 * id share a row, whose `reason` column holds a reference count until a failed check overwrites it. After that, only
 * the fence determines whether the row can be deleted.
 */
export class HalfTable extends MessageTable {
  /** Adds a message, or increments its reference count. @returns whether the message is new */
  async retain(message: NewMessage): Promise<boolean> {
    if (await this.add(message)) return true;
    if (await this.#adjustRefCount(message.id, 1)) return false;
    return this.retain(message); // another call has just deleted the row
  }

  /** Decrements the reference count after a call that had no effect. Deletes the message at zero. */
  async release(id: string): Promise<void> {
    await this.#adjustRefCount(id, -1);
  }

  /** Adds `delta` to a message's reference count. `message.place` is its row id. @returns whether the message exists */
  #adjustRefCount(id: string, delta: 1 | -1): Promise<boolean> {
    return this.database.transaction(async (query) => {
      const message = await this.#lock(query, id);
      if (message === null) return false;
      const refCount = refCountOf(message.reason) + delta;
      if (refCount === 0) await this.#delete(query, message);
      if (refCount > 0)
        await this.run(query, `UPDATE ${this.sql} SET reason = $2 WHERE id = $1`, message.place, `calls: ${refCount}`);
      return true;
    });
  }

  /** Deletes and returns a message within a transaction. @returns `null` if it does not exist */
  async deleteReturning(query: Query, id: string): Promise<StoredMessage | null> {
    const message = await this.#lock(query, id);
    if (message !== null) await this.#delete(query, message);
    return message;
  }

  /** The ids of the messages of a key, in pages, in the order in which they were added. */
  async *idsOf(key: string): AsyncGenerator<readonly string[]> {
    const text = `SELECT id, message_id FROM ${this.sql} WHERE message_key = $1 AND id > $2 ORDER BY id LIMIT ${PAGE_SIZE}`;
    let rows: readonly Row[] = [];
    do {
      const after = Number(rows.at(-1)?.['id'] ?? 0);
      rows = await this.database.connection((query) => this.run(query, text, key, after));
      yield rows.map((row) => String(row['message_id']));
    } while (rows.length === PAGE_SIZE);
  }

  async #lock(query: Query, id: string): Promise<StoredMessage | null> {
    const lock = this.database.dialect === 'sqlite' ? '' : ' FOR UPDATE';
    const text = `SELECT ${COLUMNS} FROM ${this.sql} WHERE message_id = $1${lock}`;
    const [row] = await this.run(query, text, checkName('id', id));
    return row === undefined ? null : toMessage(row);
  }

  async #delete(query: Query, { place: rowId }: StoredMessage): Promise<void> {
    await this.run(query, `DELETE FROM ${this.sql} WHERE id = $1`, rowId);
  }
}

/** Parses the reference count from the `reason` column; `NaN` if it was overwritten. */
function refCountOf(reason: string | null): number {
  return reason === null ? 1 : Number(/^calls: (\d+)$/.exec(reason)?.[1]);
}
