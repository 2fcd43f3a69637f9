import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { continueRun, loadRun } from '../support/commands/long-run.ts';
import { commandOf, LONG_SCRIPTS, longSteps, type LongStep } from '../support/commands/long-steps.ts';
import { simulations } from '../support/commands/simulations.ts';
import { testFiles } from '../support/suites.ts';

describe('longSteps', () => {
  it('includes every long-running script when no folder is given', () => {
    expect([...new Set(longSteps(7).map(({ script }) => script))]).toEqual(LONG_SCRIPTS);
  });

  it("runs a folder's tests, simulations and mutants with the given seed", () => {
    expect(longSteps(7, 'replication/zab').map(commandOf)).toEqual([
      'TEST_SEED=7 TEST_SEED_FACTOR=5 npm run test:thorough -- test/replication/zab/',
      'npm run sim -- zab --runs 100 --seed 7',
      'npm run mutants -- --folder replication/zab',
    ]);
  });

  it('runs each test file in exactly one step', () => {
    const filters = longSteps(7).flatMap(({ script, args }) => (script === 'test:thorough' ? args : []));
    expect(testFiles().filter((file) => filters.filter((path) => file.includes(path)).length !== 1)).toEqual([]);
  });

  it('gives each step a name of its own', () => {
    expect(new Set(longSteps(7).map(({ name }) => name)).size).toBe(longSteps(7).length);
  });

  it('has no step for a folder without tests', () => {
    expect(longSteps(7, 'support/servers')).toEqual([]);
  });

  it('every simulation refers to an existing test folder', () => {
    expect(Object.values(simulations).filter(({ folder }) => !existsSync(`test/${folder}`))).toEqual([]);
  });
});

it('a resumed run keeps its seed, and repeats only the steps that failed or were interrupted', () => {
  const folder = mkdtempSync(join(tmpdir(), 'quorate-long-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'long.json');
  const runUntilFuzz = ({ name }: LongStep): boolean => {
    if (name === 'fuzz') throw new Error('interrupted');
    return name === 'sim-zab';
  };
  const run = { seed: 7, only: ['sim-raft', 'sim-zab', 'fuzz'], passed: {} };
  expect(() => continueRun(file, run, runUntilFuzz)).toThrow('interrupted');
  const resumed: string[] = [];
  continueRun(file, loadRun(file)!, ({ name, args }) => resumed.push(`${name} ${args.at(-1)}`) > 0);
  expect(resumed).toEqual(['sim-raft 7', 'fuzz 7']);
});
