import { DatabaseSync } from 'node:sqlite';
import { onTestFinished } from 'vitest';
import { systemClock, type Clock } from '../../../../src/entries/core.ts';
import { sqlJobs } from '../../../../src/entries/jobs/sql.ts';
import { Database, sqliteDatabase, type Query } from '../../../../src/entries/sql.ts';
import type { ConformanceCase } from '../../../../src/entries/testing.ts';
import { JobFixture } from '../../../../src/tools/testing/conformance/job-fixture.ts';

let queueCount = 0;

/** Creates a fixture with two engines and a new queue. The engines close when the test ends. */
export async function jobFixtureOn(database: Database, other = database, prefix = 'quorate_jobs'): Promise<JobFixture> {
  const [first, second] = [sqlJobs({ database, prefix }), sqlJobs({ database: other, prefix })];
  onTestFinished(async () => void (await Promise.all([first.close(), second.close()])));
  await first.createTables();
  return new JobFixture(first.engine, second.engine, `queue${queueCount++}`, { clock: systemClock, timeoutMs: 20_000 });
}

/** Begins a transaction that stays open until `commit` or `rollBack`. */
export async function begin(database: Database) {
  const [opened, ending] = [Promise.withResolvers<Query>(), Promise.withResolvers<void>()];
  const ended = database.transaction((query) => (opened.resolve(query), ending.promise));
  return {
    query: await opened.promise,
    commit: () => (ending.resolve(), ended),
    rollBack: () => (ending.reject(new Error('rolled back')), ended.catch(() => {})),
  };
}

/** Wraps a database so that every statement goes through `run`. */
export function intercepted(
  database: Database,
  run: (text: string, send: () => Promise<unknown>) => unknown,
  rewrite = (text: string) => text,
): Database {
  return new Database({
    dialect: database.dialect,
    async connect() {
      const [opened, released] = [Promise.withResolvers<Query>(), Promise.withResolvers<boolean>()];
      const lent = database.connection(async (query, discard) => {
        opened.resolve(query);
        if (await released.promise) discard();
      });
      lent.catch(opened.reject);
      const query = await opened.promise;
      return {
        query: (text, values) => run(text, () => query(rewrite(text), values)),
        release: (isBroken) => (released.resolve(isBroken), lent.catch(() => {})),
      };
    },
  });
}

/** An in-memory SQLite database that reads the current time from `clock`. */
export function sqliteAt(clock: Clock): Database {
  const atClock = (text: string) =>
    text.replaceAll("julianday('now')", `julianday('${new Date(clock.wall()).toISOString()}')`);
  return intercepted(sqliteDatabase(new DatabaseSync(':memory:')), (_, send) => send(), atClock);
}

/** Whether a conformance case uses many records or callers. On SQLite, only the system tests run such cases. */
export const isHeavy = ({ name }: ConformanceCase): boolean =>
  /1,000|MiB|long history|same time|strands|several producers|two writers|under handlers|random calls, with (limits|rates)/.test(
    name,
  );
