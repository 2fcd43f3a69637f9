import { QuorateError } from '../../../base/core/errors.js';
import { END_IF_SILENT } from '../../../io/sql/access.js';
import { writeAlone } from '../../../io/sql/autocommit.js';
import { prepareLocated } from '../../../io/sql/format.js';
import type { Database, SqlDialect } from '../../../io/sql/database.js';
import type { Query, Row } from '../../../io/sql/query.js';
import { creationOf } from '../../../io/sql/schema.js';
import { statement } from '../../../io/sql/statement.js';
import { checkDatabase, checkTable, columnTypes } from '../../../io/sql/table.js';
import { textOrNull } from '../../../io/sql/template.js';
import type { Assignment } from '../engine.js';

/** Identifies a row of positions and its writer. `owner` is new for each claim. */
export interface Claim {
  readonly name: string;
  readonly owner: string;
}

/** Where a partition goes on. */
export interface StoredOffset {
  readonly offset: number;
  /** Set while the first record from there becomes a dead letter: it must not be handled as well. */
  readonly death: string | null;
}

/** The statements that create a table of positions. */
export function positionSchemaOf(dialect: SqlDialect, table: string): readonly string[] {
  const { name, text } = columnTypes[dialect];
  return creationOf(dialect, table, {
    columns: `name ${name} NOT NULL PRIMARY KEY, owner ${name} NOT NULL, place bigint NOT NULL, seek ${name} NOT NULL, death ${text}`,
  });
}

/** The positions of groups in the database that their handlers write to. */
export class PositionTable {
  readonly database: Database;
  /** With its schema, once that is found. */
  #table: string;
  #isThere = false;

  /** @throws InvalidOptionError */
  constructor(database: Database, name: string) {
    this.database = checkDatabase(database);
    this.#table = checkTable('table', name);
  }

  /**
   * Takes a row over, so that its earlier owner can commit nothing more. Applies a seek that the row has not seen, and passes what
   * consumers without a database have handled.
   *
   * @param first - where a new group begins
   */
  async claim(
    claim: Claim,
    assignment: Pick<Assignment, 'offset' | 'isCopy' | 'seek' | 'requireValid'>,
    first: () => Promise<number>,
  ): Promise<StoredOffset> {
    const { database } = this;
    const { seek } = assignment;
    const handled = assignment.isCopy ? null : assignment.offset;
    if (!this.#isThere) await this.#prepare();
    const table = this.#table;
    this.#isThere = false; // until the statements show it
    const take = async (query: Query): Promise<Row | undefined> => {
      await this.#run(query, `UPDATE ${table} SET owner = $2 WHERE name = $1`, claim);
      assignment.requireValid(); // a claim that comes late would apply a seek that is long over
      const move = `UPDATE ${table} SET place = $4, seek = $3, death = NULL WHERE name = $1 AND owner = $2 AND seek <> $3`;
      if (seek !== null) await this.#run(query, move, claim, seek.id, seek.offset);
      const pass = `UPDATE ${table} SET place = $3, death = NULL WHERE name = $1 AND owner = $2 AND place < $3`;
      if (handled !== null) await this.#run(query, pass, claim, handled);
      return (await this.#run(query, `SELECT place, death FROM ${table} WHERE name = $1 AND owner = $2`, claim))[0];
    };
    let row = await writeAlone(database, take);
    if (row === undefined) {
      const [ignore, unlessThere] = database.dialect === 'mysql' ? [' IGNORE', ''] : ['', ' ON CONFLICT DO NOTHING'];
      const insert = `INSERT${ignore} INTO ${table} (name, owner, place, seek) VALUES ($1, $2, $3, '')${unlessThere}`;
      const offset = handled ?? seek?.offset ?? Math.min(await first(), assignment.offset ?? Infinity);
      row = await writeAlone(database, async (query) => (await this.#run(query, insert, claim, offset), take(query)));
    }
    if (row === undefined) throw taken(claim);
    this.#isThere = true;
    return { offset: Number(row['place']), death: textOrNull(row['death']) };
  }

  /** Changes a row, as the last step of a transaction. @throws QuorateError with code `not-held` */
  async write(query: Query, claim: Claim, { offset, death }: StoredOffset): Promise<void> {
    const table = this.#table;
    const where = 'WHERE name = $1 AND owner = $2';
    const update = `UPDATE ${table} SET place = $3, death = $4 ${where}`;
    const isMysql = this.database.dialect === 'mysql';
    // A process that freezes from here on would keep the row from the next owner.
    const held = this.database.dialect === 'postgres' ? END_IF_SILENT : '1';
    let rows = await this.#run(query, isMysql ? update : `${update} RETURNING ${held} AS held`, claim, offset, death);
    if (isMysql) rows = await this.#run(query, `SELECT 1 AS held FROM ${table} ${where} FOR UPDATE`, claim);
    if (rows.length === 0) throw taken(claim);
  }

  async #prepare(): Promise<void> {
    const name = this.#table;
    const { qualifier } = await prepareLocated(this.database, positionSchemaOf(this.database.dialect, name));
    if (this.#table === name) this.#table = qualifier + name;
  }

  #run(query: Query, text: string, { name, owner }: Claim, ...values: readonly unknown[]): Promise<readonly Row[]> {
    return statement(this.database.dialect, text)(query, name, owner, ...values);
  }
}

function taken({ name }: Claim): QuorateError {
  return new QuorateError('not-held', `another consumer now owns the position ${name}; nothing was written`);
}
