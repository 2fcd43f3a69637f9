import type { Clock } from '../../../src/entries/core.ts';
import { Database, type SqlConnection } from '../../../src/entries/transaction.ts';

/** Called instead of each statement. Call `run` to execute the statement. */
export type Interceptor = (text: string, run: () => Promise<unknown>) => Promise<unknown>;

/** Returns the error that drivers throw when a connection drops. */
export function connectionReset(): Error {
  return Object.assign(new Error('the connection was cut'), { code: 'ECONNRESET' });
}

/** Wraps a database so that its statements can be delayed or failed, optionally with a custom clock. */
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

/** Wraps a database so that it uses a custom clock. */
export function withClock(database: Database, clock: Clock): Database {
  return intercept(database, (_, run) => run(), clock);
}
