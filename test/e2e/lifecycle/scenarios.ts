import { describe, it } from 'vitest';
import { budget } from '../../support/budget.ts';
import { INITIAL, World, type Deployment, type Instance } from './deployment.ts';

const HOUR_MS = 3_600_000;
/** The quick runs stop after eight days, when retention periods of a week have passed. */
const MONTH_DAYS = budget(8, 30);
const PARTITION_HOURS = budget(2, 6);
const [a, b, c] = INITIAL as [Instance, Instance, Instance];

/** Does one unit of work per simulated second. */
async function runLoad(deployment: Deployment, world: World, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await deployment.work();
    await world.pass(1000);
  }
}

/** Each scenario starts with three servers that have done some work, and ends with a comparison against the model. */
const SCENARIOS = {
  async 'a second start, at first without one server'(deployment, world) {
    for (const { id } of INITIAL) await deployment.stop(id);
    for (const instance of [a, b]) await deployment.start(instance);
    await runLoad(deployment, world, 10);
    await deployment.verify();
    await deployment.start(c);
  },

  async 'a rolling deploy, its rollback, and the deploy again'(deployment, world) {
    const instances = [...INITIAL];
    for (const [round, version] of [2, 1, 2].entries()) {
      for (const [at, { id }] of INITIAL.entries()) {
        await Promise.all([deployment.work(), deployment.stop(id)]);
        await deployment.start((instances[at] = { id, version, address: `${id}.${round + 1}:1` }));
        await runLoad(deployment, world, 3);
        await deployment.discover(instances);
        await runLoad(deployment, world, 3);
      }
      await deployment.verify();
    }
  },

  async 'scaling from 3 to 10 to 2, with late discovery'(deployment, world) {
    const added = [...'defghij'].map((id) => ({ id, version: 1, address: `${id}.0:1` }));
    const instances = [...INITIAL, ...added];
    for (const instance of added) await deployment.start(instance);
    await runLoad(deployment, world, 3);
    await deployment.discover(instances);
    await deployment.verify();
    while (instances.length > 2) {
      const minority = instances.splice(0, Math.floor((instances.length - 1) / 2));
      for (const { id } of minority) await deployment.stop(id);
      await runLoad(deployment, world, 3);
      await deployment.discover(instances);
    }
  },

  async 'a partition of six hours, with a restart on each side'(deployment, world) {
    world.isolated.add(a.id);
    for (const instance of [a, b]) {
      await runLoad(deployment, world, 30);
      await world.clock.run((PARTITION_HOURS / 2) * HOUR_MS);
      await deployment.crash(instance.id);
      await deployment.start(instance);
    }
    await deployment.verify();
    world.isolated.clear();
  },

  async 'a month of steady load'(deployment, world) {
    while (world.clock.now() < MONTH_DAYS * 24 * HOUR_MS) {
      await runLoad(deployment, world, 24);
      deployment.verifyBounds();
    }
  },

  async 'a restore from backup'(deployment, world) {
    const restore = await deployment.backUp!();
    await runLoad(deployment, world, 5);
    for (const { id } of INITIAL) await deployment.crash(id);
    await restore();
    for (const instance of INITIAL) await deployment.start(instance);
  },
} satisfies Record<string, (deployment: Deployment, world: World) => Promise<void>>;

type Scenario = keyof typeof SCENARIOS;

const SCALES: Partial<Record<Scenario, number>> = {
  'a partition of six hours, with a restart on each side': budget(100, 1),
  'a month of steady load': budget(3600, 360),
};

/** With its default timers, a consensus protocol exchanges millions of heartbeats in the long scenarios. */
const TIMEOUT_MS = budget(120_000, HOUR_MS);

/**
 * Defines a test for each lifecycle scenario of a component.
 * @param skipped - the reason for each scenario that does not apply
 */
export function describeLifecycle(
  name: string,
  deploy: (world: World) => Deployment | Promise<Deployment>,
  skipped: Partial<Record<Scenario, string>> = {},
): void {
  const scenarios = (Object.keys(SCENARIOS) as Scenario[]).filter((scenario) => !(scenario in skipped));
  describe(name, () => {
    it.each(scenarios)('stays correct through %s', { timeout: TIMEOUT_MS }, async (scenario) => {
      const world = new World(SCALES[scenario] ?? 1);
      await using deployment = await deploy(world);
      for (const instance of INITIAL) await deployment.start(instance);
      await deployment.discover(INITIAL);
      await runLoad(deployment, world, 30);
      await SCENARIOS[scenario](deployment, world);
      await runLoad(deployment, world, 10);
      await deployment.verify();
      deployment.verifyBounds();
    });
  });
}
