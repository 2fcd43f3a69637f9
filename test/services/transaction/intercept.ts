import type { Clock } from '../../../src/entries/core.js';
import { Database, type SqlConnection } from '../../../src/entries/transaction.js';

/** What runs in place of each statement: `run` passes it on. */
export type Interceptor = (text: string, run: () => Promise<unknown>) => Promise<unknown>;

/** What drivers throw when a connection ends. */
export function cut(): Error {
  return Object.assign(new Error('the connection was cut'), { code: 'ECONNRESET' });
}

/** The same database by connections whose statements can be delayed and cut, and by a clock of your own. */
export function intercept(database: Database, interceptor: Interceptor, clock?: Clock): Database {
  const connect = (): Promise<SqlConnection> =>
    new Promise((resolve, reject) => {
      const hold = database.connection((query, discard) => {
        return new Promise<void>((end) => {
          const release = async (isBroken: boolean): Promise<void> => {
            if (isBroken) {
              await query('ROLLBACK').catch(() => {}); // as the server does when a connection ends
              discard();
            }
            end();
            await hold;
          };
          resolve({ query: (text, values) => interceptor(text, () => query(text, values)), release });
        });
      });
      hold.catch(reject);
    });
  return new Database({ dialect: database.dialect, connect, ...(clock && { clock }) });
}

/** The same database by a clock of your own. */
export function withClock(database: Database, clock: Clock): Database {
  return intercept(database, (_, run) => run(), clock);
}
