import { afterAll, describe, expect, it } from 'vitest';
import * as raft from '../../src/entries/raft.ts';
import { hasDefaultSeeds } from '../host/seeds.ts';
import { isThorough, seedsFor } from '../support/budget.ts';
import { plant, removeMutant } from '../support/mutants.ts';
import { raftMutants } from './mutants.ts';
import { scenarioOf, type Scenario } from './raft-scenario.ts';
import { runScenario, type LogModule, type RunResult } from './raft-simulation.ts';
import { shrinkScenario } from './shrink-scenario.ts';

const seeds = seedsFor(12, 1000);

function runSeed(seed: number): RunResult {
  return runScenario(scenarioOf({ seed }), raft);
}

function partsOf({ faults, leaderCrashes, leaderChanges, actions }: Scenario): number {
  return faults.length + leaderCrashes.length + leaderChanges.length + actions.length;
}

describe('Raft in simulation', () => {
  it(`keeps every invariant, and recovers, for ${seeds.length} seeds`, { timeout: 240_000 }, () => {
    const total = { elections: 0, committed: 0, installed: 0, changes: 0, transfers: 0, recoverable: 0 };
    for (const seed of seeds) {
      const run = runSeed(seed);
      for (const name of Object.keys(total) as (keyof typeof total)[]) total[name] += Number(run[name]);
    }
    if (!hasDefaultSeeds) return;
    // The faults must have left something to check: a cluster that is always down violates nothing.
    expect(total.elections).toBeGreaterThan(3 * seeds.length);
    expect(total.committed).toBeGreaterThan(50 * seeds.length);
    expect(total.installed).toBeGreaterThan(seeds.length / 4);
    expect(total.changes).toBeGreaterThan(seeds.length / 2);
    expect(total.transfers).toBeGreaterThan(seeds.length / 2);
    expect(total.recoverable).toBeGreaterThan(0.9 * seeds.length);
  });

  it('produces the same trace for the same seed, and a different trace for another', () => {
    expect(runSeed(7).trace).toBe(runSeed(7).trace);
    expect(runSeed(7).trace).not.toBe(runSeed(8).trace);
  });

  it.runIf(isThorough)('reports the seed and step of a failure, and shrinks the scenario', () => {
    const broken: LogModule = {
      ...raft,
      replay: (state, record) => {
        if (record.type !== 'hardState') raft.replay(state, record); // forgets term and vote
      },
    };
    const [failing] = failingSeeds(broken, 300, 1);
    const { seed, message } = failing!;
    expect(message).toMatch(new RegExp(`^seed ${seed}, step \\d+: `));
    expect(() => runScenario(scenarioOf({ seed }), broken)).toThrow(message);
    const whole = scenarioOf({ seed });
    const { scenario } = shrinkScenario(whole, broken, 300);
    expect(partsOf(scenario)).toBeLessThan(partsOf(whole) / 2);
    expect(() => runScenario(scenario, broken)).toThrow();
  });
});

describe.runIf(isThorough)('Raft simulation with a planted bug', () => {
  const planted = raftMutants.slice(1, 4); // the first takes thousands of seeds, the second hundreds
  afterAll(() => planted.forEach(removeMutant));

  it.each(planted)('detects the mutant: $name', { timeout: 240_000 }, async (mutant) => {
    const copy = (await import(`${plant(mutant)}entries/raft.ts`)) as LogModule;
    expect(failingSeeds(copy, 4000, 1)).toHaveLength(1);
  });
});

function failingSeeds(module: LogModule, seeds: number, enough: number): { seed: number; message: string }[] {
  const found: { seed: number; message: string }[] = [];
  for (let seed = 1; seed <= seeds && found.length < enough; seed++) {
    try {
      runScenario(scenarioOf({ seed }), module);
    } catch (error) {
      found.push({ seed, message: (error as Error).message });
    }
  }
  return found;
}
