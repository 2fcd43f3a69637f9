import { describe, expect, it } from 'vitest';
import { nemesis, type Fault, type NemesisWeights } from '../../../../src/entries/testing.ts';
import { seedsFor } from '../../../support/budget.ts';

const nodes = ['a', 'b', 'c', 'd', 'e'];

const never: NemesisWeights = {
  cutEveryMs: Infinity,
  cutMs: [1, 1],
  clogEveryMs: Infinity,
  clogMs: [1, 1],
  crashEveryMs: Infinity,
  crashEverySteps: Infinity,
  downMs: [1, 1],
  pauseEveryMs: Infinity,
  pauseMs: [1, 1],
  stallEveryMs: Infinity,
  stallMs: [1, 1],
  diskFailureEveryMs: Infinity,
  lostDiskEveryMs: Infinity,
  wipeEveryMs: Infinity,
  clockJumpEveryMs: Infinity,
  clockJumpMs: [1, 1],
};

function faults(weights: Partial<NemesisWeights>, durationMs = 100_000, seed = 1): readonly Fault[] {
  return nemesis({ seed, nodes, durationMs, weights: { ...never, ...weights } }).map(({ fault }) => fault);
}

it('`nemesis` generates no faults when all fault types are disabled', () => {
  expect(faults({})).toEqual([]);
});

it('`nemesis` generates the same faults for the same seed, and different faults for another seed', () => {
  const drawn = [1, 1, 2].map((seed) => JSON.stringify(nemesis({ seed, nodes, durationMs: 10_000 })));
  expect(drawn[0]).toBe(drawn[1]);
  expect(drawn[0]).not.toBe(drawn[2]);
});

it.each([
  ['cutEveryMs', 'cut'],
  ['clogEveryMs', 'clog'],
  ['crashEveryMs', 'crash'],
  ['pauseEveryMs', 'pause'],
  ['stallEveryMs', 'stall'],
  ['diskFailureEveryMs', 'diskFailure'],
  ['clockJumpEveryMs', 'clockJump'],
] as const)('%s sets the mean interval between %s faults, and causes no other type', (weight, type) => {
  const drawn = faults({ [weight]: 100 });
  expect(new Set(drawn.map((fault) => fault.type))).toEqual(new Set([type]));
  expect(drawn.length).toBeGreaterThan(900);
  expect(drawn.length).toBeLessThan(1100);
});

it('`nemesis` keeps fault durations within the configured range', () => {
  for (const fault of faults({ pauseEveryMs: 100, pauseMs: [20, 30] })) {
    expect((fault as Fault & { type: 'pause' }).ms).toBeGreaterThanOrEqual(20);
    expect((fault as Fault & { type: 'pause' }).ms).toBeLessThan(30);
  }
});

it('`nemesis` schedules a crash every `crashEverySteps` steps on average', () => {
  const drawn = nemesis({ seed: 1, nodes, durationMs: 1000, weights: { ...never, crashEverySteps: 100 } });
  const steps = drawn.map((timed) => ('afterStep' in timed ? timed.afterStep : NaN));
  expect(steps.every((step, i) => step > (steps[i - 1] ?? 0))).toBe(true);
  expect(steps.at(-1)! / steps.length).toBeGreaterThan(90);
  expect(steps.at(-1)! / steps.length).toBeLessThan(110);
});

it('`nemesis` destroys only a minority of the disks, and never corrupts the last record', () => {
  for (const seed of seedsFor(20, 200)) {
    const drawn = faults({ lostDiskEveryMs: 100 }, 10_000, seed);
    const lost = drawn.filter((fault) => fault.type === 'bitFlip' || fault.type === 'diskFailure');
    expect(new Set(lost.map(({ node }) => node)).size, `seed ${seed}`).toBe(2);
    expect(lost, `seed ${seed}`).toHaveLength(2);
    for (const fault of lost) if (fault.type === 'bitFlip') expect(fault.where).toBeLessThan(1);
  }
});

it('`nemesis` counts wiped disks towards the limit on lost disks', () => {
  for (const seed of seedsFor(20, 200)) {
    const drawn = faults({ lostDiskEveryMs: 2000, wipeEveryMs: 100 }, 10_000, seed);
    const gone = drawn.flatMap((fault) => (fault.type === 'crash' || !('node' in fault) ? [] : fault.node));
    expect(gone, `seed ${seed}`).toHaveLength(2);
    expect(new Set(gone).size, `seed ${seed}`).toBe(2);
  }
});

describe('generated partitions', () => {
  const cuts = faults({ cutEveryMs: 10 }, 20_000).map((fault) => (fault as Fault & { type: 'cut' }).links);
  const asText = (links: readonly (readonly [string, string])[]): Set<string> =>
    new Set(links.map((link) => link.join()));
  const touched = (links: readonly (readonly [string, string])[]): Set<string> => new Set(links.flat());

  it('sometimes isolates a single node in both directions', () => {
    const alone = cuts.filter((links) => links.length === 8 && touched(links).size === 5);
    const isolating = alone.filter((links) => nodes.some((id) => links.every((link) => link.includes(id))));
    expect(isolating.length).toBeGreaterThan(100);
  });

  it('sometimes splits five nodes into groups of two and three', () => {
    expect(cuts.filter((links) => links.length === 12 && touched(links).size === 5).length).toBeGreaterThan(100);
  });

  it('sometimes cuts links in one direction only', () => {
    const oneWay = cuts.filter((links) => {
      const all = asText(links);
      return links.length > 0 && links.every(([from, to]) => !all.has(`${to},${from}`));
    });
    expect(oneWay.length).toBeGreaterThan(100);
  });

  it('sometimes leaves a bridge node that reaches both sides', () => {
    const bridges = cuts.filter((links) => links.length === 8 && touched(links).size === 4);
    expect(bridges.length).toBeGreaterThan(50);
  });
});

it('`nemesis` rejects a negative `durationMs`', () => {
  expect(() => nemesis({ seed: 1, nodes, durationMs: -1 })).toThrow(/durationMs/);
});
