import { expect, it } from 'vitest';
import { runScenario } from '../../raft/raft-simulation.ts';
import { FIRST_SEED } from '../../support/budget.ts';
import { zabRunOf } from './scenario.ts';

/** The first seed after those of the gate and the long run. */
const seed = FIRST_SEED + 400;

it('Zab in simulation keeps every invariant, and recovers', () => {
  expect(() => runScenario(...zabRunOf({ seed }))).not.toThrow();
});
