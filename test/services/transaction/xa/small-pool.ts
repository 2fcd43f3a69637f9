import { Database, type SqlConnection } from '../../../../src/entries/transaction.ts';

/** Wraps a database in a pool of `size` connections that serves callers in FIFO order. */
export function smallPool(database: Database, size: number): Database {
  const waiting: (() => void)[] = [];
  let free = size;
  const giveBack = (): void => (waiting.shift() ?? (() => void free++))();
  const connect = async (): Promise<SqlConnection> => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    return new Promise((resolve, reject) => {
      const lent = database.connection(
        (query, discard) =>
          new Promise<void>((end) => resolve({ query, release: (isBroken) => (isBroken && discard(), end()) })),
      );
      lent.catch(reject).finally(giveBack);
    });
  };
  return new Database({ dialect: database.dialect, connect, clock: database.clock });
}
