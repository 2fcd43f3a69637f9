import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkFunction, checkOptionKeys, checkOptions, pickOptions } from '../../../base/core/options.js';
import { defineState, type AnyState } from '../../../replication/state/define.js';
import { RandomFaults, type Fault } from '../state/faults.js';
import { Members } from '../state/members.js';
import { faultControls } from '../state/open-cluster.js';
import { checkDefinition, checkSettings } from '../state/options.js';
import { openTestClient, SHARED_KEYS } from './apps.js';
import { simulateGlobals } from './globals.js';
import { MEMBER_KEYS, SimulatedMember } from './member.js';
import type { TestApp, TestAppOptions, TestHost, TestProgram } from './test-app.js';
import { AppWorld } from './world.js';
import '../../../services/app/embedded/add-job-type.js';

const KEYS = `${MEMBER_KEYS} ${SHARED_KEYS} wallMs onError state sagas program` as const;

/** Longer than the default leases of locks, jobs, partitions and sagas. */
const LONGEST_FAULT_MS = 25_000;
const WORKLOAD_MS = 30 * 60_000;
/** As on TCP, only cuts and crashes lose messages. */
const DISTURBANCES = { maxDelayMs: 10, maxWriteMs: 10 };

/**
 * Runs an application in several simulated processes, each with an embedded app. The same seed gives the same run.
 * Resolves once all programs have started.
 *
 * Until you close it, the global timers, clocks and random numbers are virtual. Real I/O in a simulated process fails
 * the test with code `not-deterministic`.
 *
 * @param main - runs in each process, and again at each restart: see `start` of {@link TestProgram}
 * @throws InvalidOptionError
 * @throws whatever `main` throws
 */
export async function openTestApp<State extends AnyState = AnyState, Result = unknown>(
  options: TestAppOptions<State, Result> = {},
  main?: TestProgram<State, Result>['start'],
): Promise<TestApp<State, Result>> {
  checkOptionKeys('openTestApp', checkOptions('options', options), KEYS);
  const settings = checkSettings('openTestApp', pickOptions(options, 'members seed wallMs electionTimeoutMs'));
  const state = checkDefinition<AnyState>(options.state ?? defineState({}, {}));
  const program = programOf(options, main) as unknown as (host: TestHost) => TestProgram;
  const world = new AppWorld({ ...settings, options });
  const members = new Members(world, (id) => new SimulatedMember(id, state, world, program));
  const testApp = testAppOf(world, members, state, simulateGlobals(world));
  try {
    await testApp.run(() => members.open());
  } catch (error) {
    await testApp.close();
    throw error;
  }
  return testApp as unknown as TestApp<State, Result>;
}

function programOf<State extends AnyState, Result>(
  { program }: TestAppOptions<State, Result>,
  main: TestProgram<State>['start'] | undefined,
): (host: TestHost) => TestProgram<State> {
  const start = checkFunction('main', main ?? (() => {}));
  if (program === undefined) return () => ({ start });
  if (main !== undefined) throw new InvalidOptionError('main', main, 'left out, since the option program has start');
  return checkFunction('program', program);
}

function testAppOf(world: AppWorld, members: Members<SimulatedMember>, state: AnyState, restore: () => void): TestApp {
  const { driver } = world;
  const run: TestApp['run'] = (work, options) => world.perform(() => driver.run(work, options));
  const closeAll = async (): Promise<void> => {
    try {
      await driver.call(world.closeClients().finally(() => members.close()));
    } finally {
      restore();
      world.close();
    }
  };
  let closing: Promise<void> | undefined;
  const close = (): Promise<void> => closing?.catch(() => {}) ?? (closing = closeAll());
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
    runOn: (id, work) => run(() => members.get(id).run(checkFunction('work', work))),
    leader: () => run(() => members.awaitLeader()),
    crash: (id) => run(() => members.get(id).crash()),
    stop: (id) => run(() => members.stop(members.get(id))),
    freeze: (id, ms) => run(() => members.get(id).freeze(ms)),
    restart: (id, next) => run(() => members.restart(members.get(id), next ?? members.get(id).definition)),
    withFaults: withFaultsOf(world, members),
    close,
    [Symbol.asyncDispose]: close,
  };
}

function withFaultsOf(world: AppWorld, members: Members): TestApp['withFaults'] {
  const faults = new RandomFaults(world, members, LONGEST_FAULT_MS);
  const onFault = ({ type, members: ids }: Fault): void => {
    if (['partition', 'isolate', 'heal'].includes(type)) world.note([type, ...ids].join(' ')); // members note the others
  };
  return async (workload, options = {}) => {
    checkFunction('workload', workload);
    checkOptionKeys('withFaults', checkOptions('options', options), 'definitionFor disturbances timeoutMs');
    const { disturbances = DISTURBANCES, timeoutMs = WORKLOAD_MS } = options;
    const given = { ...pickOptions(options, 'definitionFor'), disturbances, onFault };
    return world.perform(() => faults.during(() => world.driver.run(async () => workload(), { timeoutMs }), given));
  };
}
