import { budget } from '../../support/budget.ts';
import { CALL_DURATIONS, FAULTS } from '../traffic/harness.ts';
import { groupSuite } from './scenarios.ts';

groupSuite(
  budget([2], [2, 10]).flatMap((consumers) =>
    budget([1, 30_000], CALL_DURATIONS).map((handlerMs) => ({ handlerMs, consumers })),
  ),
  budget(FAULTS.slice(0, 1), FAULTS),
);
