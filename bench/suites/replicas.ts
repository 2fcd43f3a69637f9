import { systemClock } from 'quorate/core';
import { openReplicaRouter } from 'quorate/replicas';
import { Database } from 'quorate/sql';
import { keep, type MeasuredCase, type Suite, type TimedCase } from '../harness.ts';

/*
 * Measures the router's overhead per read, with a fake primary and two fake replicas that respond instantly. Subtract
 * the first case from the others.
 */

let queries = 0;

/** Answers the poll as an idle PostgreSQL server does, and every other statement with no rows. */
function idleServer(isStandby: boolean): Database {
  const lsn = '16/B374D848';
  const fixed = { standby: isStandby, cluster: '7301234567890123456', timeline: 1, page: 8192, segment: 2 ** 24 };
  const query = (text: string): unknown => {
    queries++;
    if (text === 'SELECT 1') return [];
    return [{ ...fixed, time: systemClock.wall(), inserted: lsn, flushed: lsn, replayed: lsn, received: lsn }];
  };
  return new Database({ dialect: 'postgres', connect: () => ({ query, release: () => {} }) });
}

function timedCase(name: string, read: () => Promise<unknown>): TimedCase {
  const run = async (iterations: number): Promise<void> => {
    for (let i = 0; i < iterations; i++) keep(await read());
  };
  return { name, unit: 'ns/op', run };
}

const suite: Suite = async () => {
  const servers = { a: idleServer(false), b: idleServer(true), c: idleServer(true) };
  const router = await openReplicaRouter({ servers });
  const select: Parameters<Database['connection']>[0] = (query) => query('SELECT 1');
  const read = (options?: Parameters<typeof router.read>[1]): Promise<unknown> =>
    router.read((query) => query('SELECT 1'), options);
  const session = router.session();
  await router.noteWrite(session);
  let cookie = encodeURIComponent(session.token);
  const withCookie = async (): Promise<void> => {
    const restored = router.session(cookie);
    await read({ session: restored });
    cookie = encodeURIComponent(restored.token);
  };
  const queriesOfRead: MeasuredCase = {
    name: 'queries for each read with a session',
    unit: 'ratio',
    async measure() {
      const before = queries;
      for (let i = 0; i < 10_000; i++) await read({ session });
      return (queries - before) / 10_000;
    },
    close: () => router.close(),
  };
  return [
    timedCase('read without the router', () => servers.b.connection(select)),
    timedCase('read on the primary', () => read()),
    timedCase('read with maxAgeMs', () => read({ maxAgeMs: 60_000 })),
    timedCase('read with a session', () => read({ session })),
    timedCase('read with a session from a cookie, and back', withCookie),
    queriesOfRead,
  ];
};

export default suite;
