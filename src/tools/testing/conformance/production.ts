/**
 * The conformance cases for a coordination store under production conditions. Each setup function starts the servers
 * for one case, and returns a handle to them (a "place").
 */
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { described, runWithTimeout, type ConformanceCase } from './case.ts';
import { checkDisruption, type DisruptedPlace } from './production-disruptions.ts';
import { checkHandoverCost, checkRenewalUnderLoad, checkTaskCost, type CountedPlace } from './production-load.ts';
import { runsRecipes } from './production-recipes.ts';
import { StoreFixture, type StorePlace, type StoreSetup } from './store-fixture.ts';

/**
 * How {@link productionCases} gets its servers: give a function for each condition that applies to your engine. Each
 * case calls its function once.
 */
export interface ProductionSetup {
  /**
   * A cluster of three. `disrupt` silently cuts one follower off from the other servers: the follower that
   * `openExposed` connects to.
   */
  readonly cutFollower?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** A cluster of three. `disrupt` kills its leader. */
  readonly killedLeader?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** `disrupt` gracefully stops the local agent that `openExposed` connects to, as an upgrade does. */
  readonly leavingAgent?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** `disrupt` replaces the server by an empty one at the same address. */
  readonly lostData?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** A primary with a synchronous standby. `disrupt` makes the standby unavailable. */
  readonly absentStandby?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** A primary with a standby. `disrupt` kills the primary, and promotes the standby. */
  readonly promotedStandby?: () => DisruptedPlace | Promise<DisruptedPlace>;
  /** A server whose clients have only the permissions that the engine's documentation lists. */
  readonly leastRights?: () => StorePlace | Promise<StorePlace>;
  /** A server on which an operator has prepared the storage and changed the settings. */
  readonly operatorSettings?: () => StorePlace | Promise<StorePlace>;
  /** A healthy server for the load cases, in which many calls wait for locks and many tasks are queued. */
  readonly load?: () => CountedPlace | Promise<CountedPlace>;
  /** How many calls wait for locks in the `load` cases. @defaultValue 1000 */
  readonly waiters?: number;
  /**
   * How many tasks wait in the queue in the `load` cases.
   *
   * @defaultValue 100,000. Adding that many tasks takes minutes
   */
  readonly tasks?: number;
  /** The TTL of the locks of the cases, in milliseconds. @defaultValue 4000 */
  readonly ttlMs?: number;
  /**
   * How long after its TTL the engine may take to end a session that is no longer renewed, in milliseconds.
   * @defaultValue 5000
   */
  readonly maxExpiryDelayMs?: number;
  /** The timeout for each case, including the start of its servers, in milliseconds. @defaultValue 1,800,000 */
  readonly timeoutMs?: number;
}

const DISRUPTIONS = {
  cutFollower: 'a follower is cut off',
  killedLeader: 'the leader is killed',
  leavingAgent: 'a local agent leaves',
  lostData: 'the server is replaced without its data',
  absentStandby: 'the standby is away',
  promotedStandby: 'the standby is promoted',
} as const;

const KEYS =
  'cutFollower killedLeader leavingAgent lostData absentStandby promotedStandby leastRights operatorSettings load waiters tasks ttlMs maxExpiryDelayMs timeoutMs';

/**
 * Returns cases that test a `CoordinationStore` under production conditions (failures, restricted permissions, load),
 * for any test runner. Only the conditions that `setup` provides get cases. They run on the system clock, and take
 * seconds to minutes.
 *
 * @throws InvalidOptionError
 */
export function productionCases(setup: ProductionSetup): readonly ConformanceCase[] {
  const { waiters = 1000, tasks = 100_000, ttlMs = 4000, timeoutMs = 1_800_000 } = setup;
  checkOptionKeys('productionCases', setup, KEYS);
  for (const [name, value] of Object.entries({ waiters, tasks })) checkNumber(name, value, { min: 20 });
  checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false });
  const timing: Omit<StoreSetup, 'place'> = { ttlMs, maxExpiryDelayMs: setup.maxExpiryDelayMs ?? 5000 };
  const test = <Servers extends StorePlace>(
    name: string,
    start: (() => Servers | Promise<Servers>) | undefined,
    run: (fixture: StoreFixture, storage: Servers) => Promise<void>,
  ): ConformanceCase[] => {
    if (start === undefined) return [];
    const runCase = async (): Promise<void> => {
      const storage = await start();
      const fixture = new StoreFixture(storage, timing);
      await run(fixture, storage).finally(() => fixture.end());
    };
    return [{ name, run: () => runWithTimeout(timeoutMs, runCase) }];
  };
  const { leastRights, operatorSettings, load } = setup;
  return [
    ...(Object.keys(DISRUPTIONS) as (keyof typeof DISRUPTIONS)[]).flatMap((key) =>
      test(`keeps its promises when ${DISRUPTIONS[key]}`, setup[key], (fixture, storage) =>
        checkDisruption(fixture, storage, { losesData: key === 'lostData' }),
      ),
    ),
    ...test('runs locks, watches, ids and tasks with the least rights', leastRights, runsRecipes).map((testCase) =>
      described('Locks, watches, ids and tasks work with only the documented permissions.', testCase),
    ),
    ...test('runs locks, watches, ids and tasks under the settings of an operator', operatorSettings, runsRecipes),
    ...test('hands a lock over at the same cost when ten times as many wait', load, (fixture, storage) =>
      checkHandoverCost(fixture, storage, waiters),
    ),
    ...test('renews and releases while it waits for many different locks', load, (fixture) =>
      checkRenewalUnderLoad(fixture, waiters),
    ),
    ...test('runs a task at the same cost in a queue of ten times the length', load, (fixture, storage) =>
      checkTaskCost(fixture, storage, tasks),
    ),
  ];
}
