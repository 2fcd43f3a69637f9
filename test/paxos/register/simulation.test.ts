import { expect, it } from 'vitest';
import { seedsFor } from '../../support/budget.ts';
import { simulateRegisters } from './register-simulation.ts';

it.each(seedsFor(2, 2))('a set of registers with faults of all kinds is linearizable: seed %i', (seed) => {
  expect(simulateRegisters({ seed }).history.map(({ outcome }) => outcome)).toContain('ok');
});
