import { Database, type SqlConnection } from '../../../src/entries/transaction.js';

/** A database whose connections end around one statement. */
export interface CutDatabase {
  readonly database: Database;
  /** How many statements were run. */
  readonly statements: number;
}

/**
 * Ends a connection right before a statement is sent, or before its answer arrives.
 *
 * @param at - the number of the statement, over all connections; the first has 0
 */
export function cutConnection(database: Database, at: number, when: 'before' | 'after'): CutDatabase {
  let statements = 0;
  const lost = (): Error => Object.assign(new Error('the test cut the connection'), { code: 'ECONNRESET' });
  const connect = (): Promise<SqlConnection> =>
    new Promise((resolve, reject) => {
      const lent = database.connection(
        (query, discard) =>
          new Promise<void>((release) => {
            let isCut = false;
            resolve({
              async query(text, values) {
                const isHere = statements++ === at;
                if (isCut || (isHere && when === 'before')) isCut = true;
                else {
                  const rows = await query(text, values);
                  isCut = isHere;
                  if (!isCut) return rows;
                }
                throw lost();
              },
              async release(isBroken) {
                if (isBroken) discard();
                // As a server does by itself when a connection ends.
                if (isBroken && database.dialect === 'sqlite') await query('ROLLBACK').catch(() => {});
                release();
              },
            });
          }),
      );
      lent.catch(reject);
    });
  return {
    database: new Database({ dialect: database.dialect, connect }),
    get statements() {
      return statements;
    },
  };
}
