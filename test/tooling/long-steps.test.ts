import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { commandOf, LONG_SCRIPTS, longSteps } from '../support/commands/long-steps.js';
import { simulations } from '../support/commands/simulations.js';

describe('longSteps', () => {
  it('includes every long-running script when no folder is given', () => {
    expect([...new Set(longSteps(7).map(({ script }) => script))]).toEqual(LONG_SCRIPTS);
  });

  it("runs a folder's tests, simulations and mutants with the given seed", () => {
    expect(longSteps(7, 'replication/zab').map(commandOf)).toEqual([
      'TEST_SEED=7 npm run test:thorough -- test/replication/zab/',
      'npm run sim -- zab --seed 7',
      'npm run mutants -- --folder replication/zab',
    ]);
  });

  it('has no step for a folder without tests', () => {
    expect(longSteps(7, 'support/loader')).toEqual([]);
  });

  it('every simulation refers to an existing test folder', () => {
    expect(Object.values(simulations).filter(({ folder }) => !existsSync(`test/${folder}`))).toEqual([]);
  });
});
