import { Database, type SqlConnection } from '../../../src/entries/transaction.ts';

/** A database that drops the connection at one chosen statement. */
export interface CutDatabase {
  readonly database: Database;
  /** How many statements were run. */
  readonly statements: number;
}

/**
 * Drops the connection just before a statement is sent, or before its response arrives.
 *
 * @param at - the zero-based index of the statement, counted across all connections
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
                const isTarget = statements++ === at;
                if (isCut || (isTarget && when === 'before')) isCut = true;
                else {
                  const rows = await query(text, values);
                  isCut = isTarget;
                  if (!isCut) return rows;
                }
                throw lost();
              },
              async release(isBroken) {
                if (isBroken) discard();
                // Roll back, as a server would when the connection drops.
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
