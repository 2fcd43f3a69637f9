import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import postgres from 'postgres';
import { openApp, type App } from 'quorate/app';
import { openStore } from 'quorate/coordination/node';
import { connectPostgres } from 'quorate/coordination/postgres';
import { openJobs } from 'quorate/jobs/node';
import { connectPostgresJobs } from 'quorate/jobs/sql';
import { postgresDatabase } from 'quorate/sql';
import { counter, defineState } from 'quorate/state';
import { openMember } from 'quorate/state/node';
import { openStreams } from 'quorate/stream/node';
import { connectPostgresStreams } from 'quorate/stream/sql';
import { openCoordinator, replicatedTransactions, saga, TransactionTable, transactionState } from 'quorate/transaction';
import { isInstalled } from '../../test/engines/installed.js';
import { postgresUrl, startPostgres } from '../../test/engines/postgres.js';
import type { Case, Suite, TimedCase } from '../harness.js';
import { freePort } from '../ports.js';

/*
 * Each part through `openApp`, beside the same part from its own opener: on one member, and on PostgreSQL with fsync on.
 * Redis is left out, since an app calls those very openers there.
 */

const CALLERS = 64;
/** Both sides share most code, so the first to run would pay for compiling it. */
const WARM_UP_CALLS = 3000;
const IDLE_MS = 10_000;

const state = defineState({ count: counter() }, { add: ({ count }) => count.add(1) });
const order = saga('order', (step) => step('charge', () => 1, { pivot: true }));
const sagas = [order];

type Parts = Pick<App, 'store' | 'jobs' | 'streams' | 'sagas'> & { readonly state?: { add(): Promise<unknown> } };
type Call = (number: number) => Promise<unknown>;

function callsOf({ store, jobs, streams, sagas, state }: Parts): Record<string, Call> {
  const queue = jobs.queue('mails');
  const stream = streams.stream('sales');
  return {
    'put a key': (number) => store.put(`key-${number % 1000}`, 'value'),
    'add a job': (number) => queue.add(number),
    'append a record': (data) => stream.append({ data }),
    'run a saga': (number) => sagas.run(order, `order-${number}`),
    ...(state && { 'run a command': () => state.add() }),
  };
}

function caseOf(name: string, call: Call): TimedCase {
  let next = 0;
  const run = async (iterations: number): Promise<void> => {
    const caller = async (): Promise<void> => {
      while (iterations-- > 0) await call(next++);
    };
    await Promise.all(Array.from({ length: CALLERS }, caller));
  };
  return { name, unit: 'ops/s', run };
}

async function compare(
  title: string,
  app: App<typeof state>,
  own: Parts,
  closeOthers: () => Promise<unknown>,
): Promise<Case[]> {
  const ownCalls = callsOf(own);
  const cases = Object.entries(callsOf(app)).flatMap(([name, call]) => [
    caseOf(`${title}, ${name}`, call),
    { ...caseOf(`${title}, ${name}`, ownCalls[name]!), peer: 'its own opener' },
  ]);
  for (const one of cases) await one.run(WARM_UP_CALLS);
  cases.at(-1)!.close = async () => {
    for (const part of [app, own.sagas, own.jobs, own.streams, own.store]) await part.close();
    await closeOthers();
  };
  return cases;
}

/** Measured once, while this process has nothing else open. */
async function idleShare(app: App<typeof state>): Promise<Case> {
  await using _worker = app.jobs.queue('idle').work(() => {});
  await using _consumer = app.streams.stream('idle').consume('idle', () => {});
  await sleep(IDLE_MS); // until the start's garbage is collected
  const before = process.cpuUsage();
  await sleep(IDLE_MS);
  const { user, system } = process.cpuUsage(before);
  return { name: 'an idle member, processor time in a second', unit: 'ms', measure: () => (user + system) / IDLE_MS };
}

async function embedded(): Promise<Case[]> {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-bench-'));
  const place = async (name: string) => ({
    id: 'a',
    directory: join(folder, name),
    members: { a: `127.0.0.1:${await freePort()}` },
  });
  const { members, ...ofApp } = await place('app');
  const app = await openApp(`quorate://a=${members.a}`, { ...ofApp, state, sagas });
  const idle = await idleShare(app);
  const ofState = await openMember({ ...(await place('state')), state });
  const ofSagas = await openMember({ ...(await place('sagas')), state: transactionState });
  const own = {
    state: ofState.state,
    store: await openStore(await place('store')),
    jobs: await openJobs(await place('jobs')),
    streams: await openStreams(await place('streams')),
    sagas: openCoordinator({ store: replicatedTransactions(ofSagas.state), transactions: sagas }),
  };
  const close = () => Promise.all([ofState.close(), ofSagas.close()]).then(() => rmSync(folder, { recursive: true }));
  return [idle, ...(await compare('one member', app, own, close))];
}

async function onPostgres(): Promise<Case[]> {
  const server = await startPostgres(true);
  const url = postgresUrl(server.port);
  const pool = postgres(url, { onnotice() {} });
  const table = new TransactionTable(postgresDatabase(pool));
  await table.createTables();
  const own = {
    store: await connectPostgres({ url }),
    jobs: await connectPostgresJobs({ url }),
    streams: await connectPostgresStreams({ url }),
    sagas: openCoordinator({ store: table, transactions: sagas }),
  };
  return compare('PostgreSQL', await openApp(`${url}?prefix=app`, { sagas }), own, () =>
    pool.end().then(() => server.stop()),
  );
}

const suite: Suite = async () => [...(await embedded()), ...(isInstalled('postgres') ? await onPostgres() : [])];

export default suite;
