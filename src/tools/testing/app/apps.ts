/**
 * Builds the apps of a simulated test on the simulation's clock, network and random numbers. The `world` is the
 * simulated environment that all processes of the test share.
 */
import type { NodeId } from '../../../core/node-id.ts';
import { pickOptions } from '../../../core/options.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import type { RunningApp, AppEngine, AppSettings } from '../../../services/app/app.ts';
import { createApp } from '../../../services/app/create-app.ts';
import { openAppClient } from '../../../services/app/embedded/client.ts';
import type { SimulatedProcess } from './process.ts';
import type { TestAppOptions, TestHost } from './test-app.ts';
import type { AppWorld } from './world.ts';

/** The options of a test app that both members and clients take. */
export const SHARED_KEYS = 'callTimeoutMs maxWatches pollMs coordinator log';

/** The options that tie an app and its engine to a simulated process. */
export function createAppSettings(simProcess: SimulatedProcess, id: NodeId): AppSettings {
  const { world, appClock: clock, random } = simProcess;
  const options: TestAppOptions = world.settings.options;
  return { ...pickOptions(options, SHARED_KEYS), clock, random, onError: world.createReporter(id) };
}

/**
 * Like `createApp`, but gives rate limiters a clock that includes the time that the test has skipped. A limiter caches
 * "over the limit" results, and uses this clock to expire them.
 */
export function createSimulatedApp(simProcess: SimulatedProcess, engine: AppEngine, settings: AppSettings): RunningApp {
  const clock = { ...simProcess.clock, hold: () => simProcess.world.hold() };
  return createApp({ ...engine, rateLimiter: (name, rule) => engine.rateLimiter(name, { ...rule, clock }) }, settings);
}

/** Opens a client in the process of the test. */
export function openTestClient(world: AppWorld, state: AnyState): RunningApp & TestHost {
  const { test, network } = world;
  const id = network.newClientId();
  const transport = test.transport(id);
  const settings = createAppSettings(test, id);
  const sql = world.database?.connect(test, id);
  const engine = sql?.engine ?? openAppClient({ ...settings, transport, members: world.settings.ids, state });
  return Object.assign(createSimulatedApp(test, engine, settings), { id, transport }, sql && { pool: sql.pool });
}
