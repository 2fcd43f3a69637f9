import { QuorateError } from '../../../core/errors.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { onAbort, Lifetime } from '../../../core/waiting/index.ts';
import type { Database } from '../../../engines/sql/database.ts';
import { defineState, type AnyState } from '../../../replication/state/define.ts';
import type { App } from '../../../services/app/app.ts';
import { Members } from '../state/members.ts';
import { faultControls } from '../state/open-cluster.ts';
import { checkSettings } from '../state/options.ts';
import { openTestClient, SHARED_KEYS } from './apps.ts';
import { prepareDatabase, type DatabaseFixture } from './database/fixture.ts';
import type { DatabaseTestApp, DatabaseTestAppOptions, DatabaseTestHost } from './database/types.ts';
import { EventFaults } from './event-faults.ts';
import { simulateGlobals } from './globals.ts';
import { MEMBER_KEYS, SimulatedMember, type Main } from './member.ts';
import { exploration } from './scenario-runner.ts';
import type { TestApp, TestAppOptions, TestHost } from './test-app.ts';
import { onTestTimeout } from './test-timeout.ts';
import { AppWorld } from './world.ts';
import '../../../services/app/embedded/add-job-type.ts';

const KEYS = `${MEMBER_KEYS} ${SHARED_KEYS} wallMs onError state database` as const;

/**
 * Runs an application in several simulated processes that share an in-process database, each with the real SQL engine.
 * Statements and commits are fault points, and a crash rolls back the open transaction.
 *
 * The database has one session, so transactions run one at a time. A transaction that awaits another connection fails
 * the test with code `not-supported`.
 *
 * - The pool never reuses a connection, so a `SET` applies only to its own client. Put common settings in
 *   `pool.on('connect')`. All connections share temporary tables and SQLite's pragmas.
 * - `LISTEN` on the `pool` gets no notifications.
 * - A materialized view is not restored between runs. If your program refreshes one, also refresh it at the start of
 *   the scenario.
 * - Leases and quorate's timeouts nearly stand still while a transaction blocks other processes.
 *
 * The database's time is virtual. SQLite's `random()` is not, nor is a column's default timestamp in SQLite's
 * `RETURNING` clause.
 *
 * A few values still differ between runs: generated keys, randomized signatures such as ECDSA, and the HTTP `Date`
 * header. So do the ids of `nanoid` and uuid's `v7` if you also call them while no test app is open.
 *
 * While idle time is skipped, leases and the polls of quorate stand still. So old jobs and records may be removed late,
 * and outside `withFaults` a dead process may keep a lock with a `ttlMs` of minutes for longer. A short `setInterval`
 * or schedule prevents skipping, which makes a takeover of an hour take seconds in each run. So does a held lock with
 * such a `ttlMs`.
 *
 * In `node:test`, a test that times out stops its test app or `exploreFaults` only if you call them before the test's
 * first `await`. Otherwise, close the test app in `afterEach`, and abort the `signal` of `exploreFaults` there.
 *
 * @throws InvalidOptionError
 * @throws whatever `main` throws
 */
export function openTestApp<Result = unknown>(
  options: DatabaseTestAppOptions,
  main?: Main<App & { readonly database: Database }, DatabaseTestHost, Result>,
): Promise<DatabaseTestApp<Result>>;
/**
 * Runs an application in several simulated processes, each with an embedded app. The same seed gives the same run.
 * Resolves once all programs have started.
 *
 * Until you close it, the global timers, clocks and random numbers are virtual. Real I/O in a simulated process fails
 * the test with code `not-deterministic`.
 *
 * An uncaught error in a process fails the test. If no call of the test app is pending to throw it, you get a warning,
 * the clients close, and the next call or `close()` throws it. Under faults, do not call a member's objects directly: a
 * crashed process never answers. To save time, `heartbeatIntervalMs` defaults to a quarter of the election timeout.
 *
 * Fastify's `inject`, Hono, pino on standard output, `jose`, `nanoid` and `uuid` run unchanged. So does a module's own
 * `promisify(setTimeout)`, inside the program or `run`. The clock waits for WebCrypto and for functions such as
 * `scrypt`.
 *
 * @param main - runs in each process, and again at each restart. It starts workers, consumers and servers, and
 *   returns. If it rejects with a temporary error, such as a timeout, the process restarts. Any other error fails the test
 * @throws InvalidOptionError
 * @throws whatever `main` throws
 */
export function openTestApp<State extends AnyState = AnyState, Result = unknown>(
  options?: TestAppOptions<State> & { readonly database?: undefined },
  main?: Main<App<State>, TestHost, Result>,
): Promise<TestApp<State, Result>>;
export async function openTestApp(rawOptions: object = {}, main?: unknown): Promise<unknown> {
  const options: TestAppOptions & { readonly database?: object } = rawOptions;
  checkOptionKeys('openTestApp', options, KEYS);
  const settings = checkSettings('openTestApp', pickOptions(options, 'members seed wallMs electionTimeoutMs'));
  const state = options.state ?? defineState({}, {});
  const program = (main ?? (() => {})) as Main<App, TestHost, unknown>;
  const explorationRun = exploration.getStore();
  const timedOut = explorationRun?.timedOut ?? (options.database === undefined ? undefined : timeoutSignal());
  timedOut?.throwIfAborted();
  const fixture = options.database === undefined ? undefined : await openDatabaseFixture(options.database, options);
  timedOut?.throwIfAborted();
  // During exploration, the trace already records the errors.
  const quietOptions = explorationRun && options.log === undefined && { onError() {} };
  const world = new AppWorld({ ...settings, options: { ...quietOptions, ...options } }, explorationRun);
  const members = new Members(world, (id) => new SimulatedMember(id, state, world, program));
  const restoreGlobals = simulateGlobals(world);
  let restoreData: (() => void) | undefined;
  const testApp = createTestApp(world, members, state, timedOut, () => {
    restoreGlobals();
    if (explorationRun === undefined || timedOut?.aborted) restoreData?.(); // a scenario can read its rows until it ends
  });
  explorationRun?.opened.push({ world, close: () => testApp.close().finally(restoreData) });
  try {
    restoreData = fixture?.attach(world);
    await testApp.run(() => members.open());
  } catch (error) {
    await testApp.close();
    throw error;
  }
  return testApp;
}

/** Aborts when the current test times out. With `node:test`, this must be called before the first `await`. */
function timeoutSignal(): AbortSignal {
  const timeout = new AbortController();
  onTestTimeout(() => timeout.abort());
  return timeout.signal;
}

async function openDatabaseFixture(database: object, { state }: TestAppOptions): Promise<DatabaseFixture> {
  if (state !== undefined)
    throw new QuorateError(
      'not-supported',
      'an app on a database cannot take the option state; keep that data in a table',
    );
  return prepareDatabase(database, exploration.getStore()?.timedOut);
}

async function refuseLeader(): Promise<never> {
  throw new QuorateError('not-supported', 'an app on a database has no leader; choose a process from ids');
}

/**
 * Builds the public {@link TestApp} on top of the simulated environment (`world`). If the test times out, the
 * simulation is halted without a graceful shutdown.
 *
 * @param restore - restores the real global timers, clocks and random generators
 */
function createTestApp(
  world: AppWorld,
  members: Members<SimulatedMember>,
  state: AnyState,
  timedOut: AbortSignal | undefined,
  restore: () => void,
): TestApp {
  const { driver } = world;
  const faults = new EventFaults(world, members, exploration.getStore()?.plan);
  const run: TestApp['run'] = (work, options) => world.perform(() => driver.run(work, options));
  const interrupt = (id: string, action: (member: SimulatedMember) => Promise<void>): Promise<void> =>
    run(() => faults.interrupt(members.get(id), () => action(members.get(id))));
  const closeAll = async (): Promise<void> => {
    world.history.end();
    try {
      await driver.call(world.closeClients().finally(() => members.close()));
    } finally {
      unwatch();
      restore();
      world.close();
    }
  };
  const lifetime = new Lifetime('the test app');
  let isAbandoned = false;
  const abandon = (): void => {
    isAbandoned = true;
    driver.halt();
    world.removeHooks();
    restore();
  };
  const unwatch = timedOut ? onAbort(timedOut, abandon) : onTestTimeout(abandon);
  const close = (): Promise<void> => (isAbandoned ? Promise.resolve() : lifetime.close(closeAll));
  return {
    ...faultControls(world, members),
    ids: world.settings.ids,
    clock: world.test.clock,
    get trace() {
      return world.history.format();
    },
    client() {
      members.checkOpen();
      const client = world.test.enter(() => openTestClient(world, state));
      world.clients.push(client);
      return client;
    },
    run,
    advance: (ms) => world.perform(() => driver.advance(ms)),
    runOn: (id, work) => run(() => members.get(id).run(work, world.faultPoints.captureOrigin())),
    leader: () => (world.database ? refuseLeader() : run(() => members.awaitLeader())),
    crash: (id) => interrupt(id, (member) => member.crash()),
    stop: (id) => interrupt(id, (member) => members.stop(member)),
    freeze: (id, ms) => interrupt(id, (member) => member.freeze(ms)),
    restart: (id, next) => run(() => faults.restart(members.get(id), next ?? members.get(id).definition)),
    withFaults: (workload, options) => faults.during(workload, options),
    close,
    [Symbol.asyncDispose]: close,
  };
}
