import { describe, it } from 'vitest';
import { budget } from '../../support/budget.js';
import { INITIAL, World, type Deployment, type Instance } from './deployment.js';

const HOUR_MS = 3_600_000;
const [a, b, c] = INITIAL as [Instance, Instance, Instance];

/** Does one unit of work per simulated second. */
async function load(part: Deployment, world: World, seconds: number): Promise<void> {
  for (let second = 0; second < seconds; second++) {
    await part.work();
    await world.pass(1000);
  }
}

/** Each scenario starts with three servers that have done some work, and ends with a comparison against the model. */
const SCENARIOS = {
  async 'a second start, at first without one server'(part, world) {
    for (const { id } of INITIAL) await part.stop(id);
    for (const instance of [a, b]) await part.start(instance);
    await load(part, world, 10);
    await part.verify();
    await part.start(c);
  },

  async 'a rolling deploy, its rollback, and the deploy again'(part, world) {
    const instances = [...INITIAL];
    for (const [round, version] of [2, 1, 2].entries()) {
      for (const [at, { id }] of INITIAL.entries()) {
        await Promise.all([part.work(), part.stop(id)]);
        await part.start((instances[at] = { id, version, address: `${id}.${round + 1}:1` }));
        await load(part, world, 3);
        await part.discover(instances);
        await load(part, world, 3);
      }
      await part.verify();
    }
  },

  async 'scaling from 3 to 10 to 2, with late discovery'(part, world) {
    const added = [...'defghij'].map((id) => ({ id, version: 1, address: `${id}.0:1` }));
    const instances = [...INITIAL, ...added];
    for (const instance of added) await part.start(instance);
    await load(part, world, 3);
    await part.discover(instances);
    await part.verify();
    while (instances.length > 2) {
      const minority = instances.splice(0, Math.floor((instances.length - 1) / 2));
      for (const { id } of minority) await part.stop(id);
      await load(part, world, 3);
      await part.discover(instances);
    }
  },

  async 'a partition of six hours, with a restart on each side'(part, world) {
    world.isolated.add(a.id);
    for (const instance of [a, b]) {
      await load(part, world, 30);
      await world.clock.run(3 * HOUR_MS);
      await part.crash(instance.id);
      await part.start(instance);
    }
    await part.verify();
    world.isolated.clear();
  },

  async 'a month of steady load'(part, world) {
    while (world.clock.now() < 30 * 24 * HOUR_MS) {
      await load(part, world, 24);
      part.verifyBounds();
    }
  },

  async 'a restore from backup'(part, world) {
    const restore = await part.backUp!();
    await load(part, world, 5);
    for (const { id } of INITIAL) await part.crash(id);
    await restore();
    for (const instance of INITIAL) await part.start(instance);
  },
} satisfies Record<string, (part: Deployment, world: World) => Promise<void>>;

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
export function lifecycleOf(
  name: string,
  deploy: (world: World) => Deployment | Promise<Deployment>,
  skipped: Partial<Record<Scenario, string>> = {},
): void {
  const scenarios = (Object.keys(SCENARIOS) as Scenario[]).filter((scenario) => !(scenario in skipped));
  describe(name, () => {
    it.each(scenarios)('stays correct through %s', { timeout: TIMEOUT_MS }, async (scenario) => {
      const world = new World(SCALES[scenario] ?? 1);
      await using part = await deploy(world);
      for (const instance of INITIAL) await part.start(instance);
      await part.discover(INITIAL);
      await load(part, world, 30);
      await SCENARIOS[scenario](part, world);
      await load(part, world, 10);
      await part.verify();
      part.verifyBounds();
    });
  });
}
