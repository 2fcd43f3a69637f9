import { expect, it } from 'vitest';
import { seededRandom } from '../../../../src/core/random.ts';
import { budget, FIRST_SEED, isThorough } from '../../../support/budget.ts';
import { Controller, ELECTION_MS, MAX_PODS } from './controller.ts';

const INITIAL_PODS = 3;
const SEEDS = Number(process.env['SEEDS'] ?? budget(1, 10));

/** Checks that a clone has every acknowledged write, and dials no pod of the original. */
async function runClone(original: Controller, replicas: number): Promise<void> {
  const clone = original.clone();
  await clone.scale(replicas);
  expect([await clone.lostWrites(), clone.errors]).toEqual([[], []]);
  await clone.scale(0);
}

/**
 * Scales, clones, kills, wipes and partitions at random. Only one initial member at a time loses its volume, and the
 * set does not shrink meanwhile.
 */
async function simulate(seed: number): Promise<Controller> {
  const set = new Controller({ seed });
  const random = seededRandom(seed, 1);
  const below = (count: number): number => Math.floor(random() * count);
  let replicas = INITIAL_PODS + below(MAX_PODS - INITIAL_PODS + 1);
  const leader = (): number => Number(set.leaders[0]?.node.status().id.slice('app-'.length) ?? 0);
  const anyPod = (): number => (below(3) === 0 ? leader() : below(replicas));
  const repair = async (): Promise<void> => {
    set.heal();
    await set.scale(replicas);
  };
  const basicFaults = [
    () => set.kill(anyPod()),
    () => set.kill(...set.pods.keys()),
    () => set.isolate(anyPod()),
    () => Array.from({ length: replicas }, (_, ordinal) => set.unresolved.add(ordinal)),
    () => set.scale(replicas),
    repair,
    repair,
  ];
  const wipeOther = (): unknown => replicas > INITIAL_PODS && set.wipe(INITIAL_PODS + below(replicas - INITIAL_PODS));
  const rescale = (): unknown => set.scale((replicas = INITIAL_PODS + below(MAX_PODS - INITIAL_PODS + 1)));
  const injectFaults = async (
    faults: readonly (() => unknown)[],
    steps: number,
    check = (): void => {},
  ): Promise<void> => {
    for (let step = 0; step < steps; step++) {
      await faults[below(faults.length)]!();
      await set.run(25 + below(below(4) === 0 ? 8 * ELECTION_MS : ELECTION_MS));
      set.checkAgreement();
      check();
    }
  };
  const checkInitialMembers = (): void => {
    for (const { node } of set.leaders) expect(node.status().members.slice(0, 3)).toEqual(['app-0', 'app-1', 'app-2']);
  };
  await set.scale(replicas);
  for (let round = 0; round < budget(1, 3); round++) {
    await injectFaults([...basicFaults, wipeOther, rescale, rescale], 10, checkInitialMembers);
    await runClone(set, replicas);
    await repair();
    expect(await set.lostWrites()).toEqual([]);
    set.isolate(anyPod()); // so that one member is behind
    await set.run(25 + below(ELECTION_MS));
    await set.wipe(below(INITIAL_PODS));
    await injectFaults(basicFaults, 6);
    await repair();
    expect(await set.lostWrites()).toEqual([]);
    await set.run(2 * ELECTION_MS);
  }
  return set;
}

it.each(Array.from({ length: SEEDS }, (_, n) => FIRST_SEED + n))(
  'loses no write and converges its membership under random scaling, kills and wipes (seed %i)',
  async (seed) => {
    const set = await simulate(seed);
    const ordinals = [...set.pods.keys()].sort();
    expect(set.members()).toEqual({ voters: ordinals.slice(0, 5), learners: ordinals.slice(5) });
    expect(set.acknowledged.length).toBeGreaterThan(20);
    expect(set.errors).toEqual([]);
  },
);

it.runIf(isThorough)('the simulation is deterministic for a given seed', async () => {
  const [one, other] = [await simulate(1), await simulate(1)];
  expect([other.clock.now(), other.acknowledged]).toEqual([one.clock.now(), one.acknowledged]);
});
