import { existsSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { commandOf, LONG_SCRIPTS, longSteps } from '../support/commands/long-steps.js';
import { simulations } from '../support/commands/simulations.js';

describe('the long run', () => {
  it('calls every script when no folder is named', () => {
    expect([...new Set(longSteps(7).map(({ script }) => script))]).toEqual(LONG_SCRIPTS);
  });

  it('has the tests, simulations and planted bugs of a folder, with the seed', () => {
    expect(longSteps(7, 'replication/zab').map(commandOf)).toEqual([
      'TEST_SEED=7 npm run test:thorough -- test/replication/zab/',
      'npm run sim -- zab --seed 7',
      'npm run mutants -- --folder replication/zab',
    ]);
  });

  it('has no step for a folder without tests', () => {
    expect(longSteps(7, 'support/loader')).toEqual([]);
  });

  it('knows the folder of each simulation', () => {
    expect(Object.values(simulations).filter(({ folder }) => !existsSync(`test/${folder}`))).toEqual([]);
  });
});
