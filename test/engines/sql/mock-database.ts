import { Database, type SqlDialect } from '../../../src/engines/sql/database.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';

/** Rejects with a driver-style error: a PostgreSQL SQLSTATE for a string, or a MySQL errno for a number. */
export function fail(code: string | number): Promise<never> {
  return Promise.reject(
    Object.assign(new Error(`error ${code}`), typeof code === 'string' ? { code } : { errno: code }),
  );
}

/** A database that logs its statements, and whether each connection was `kept` or `closed`. */
export function mockDatabase(
  dialect: SqlDialect,
  answer: (text: string, values: unknown[]) => unknown = () => [],
  driver?: unknown,
) {
  const log: string[] = [];
  const clock = new VirtualClock();
  const query = (text: string, values: unknown[]) => (log.push(text), answer(text, values));
  const release = (isBroken: boolean) => log.push(isBroken ? 'closed' : 'kept');
  const database = new Database({ dialect, clock, maxRetries: 2, connect: () => ({ query, release, driver }) });
  /** Advances the clock through a call's retries, and returns its result or error. */
  const settle = async (call: Promise<unknown>) => {
    let isOver = false;
    const ended = call.catch((error: unknown) => error).finally(() => (isOver = true));
    while (!isOver) {
      await new Promise((resolve) => setImmediate(resolve));
      await clock.run(1000);
    }
    return ended;
  };
  return { database, log, query, settle, sent: (pattern: RegExp) => log.filter((text) => pattern.test(text)) };
}
