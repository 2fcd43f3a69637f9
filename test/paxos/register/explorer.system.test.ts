import { describe, expect, it } from 'vitest';
import { exploreMachines } from '../../../src/entries/testing.ts';
import { registers } from '../../stress/models/registers.ts';
import { budget, isThorough } from '../../support/budget.ts';

describe('two proposers of one register', () => {
  it.each([
    { name: 'a crash', options: { crashes: 1 } },
    { name: 'a loss', options: { changes: 3, retries: 0, network: { maxInFlight: 4, lossy: 1 } } },
    { name: 'two refusals', options: { retries: 2 } },
  ])('no change is lost or applied twice, in any order of events with $name', ({ options }) => {
    const result = exploreMachines(registers(options), budget({ maxStates: 600 }, {}));
    expect(result.violation).toBeNull();
    if (isThorough) expect(result.complete).toBe(true);
  });
});
