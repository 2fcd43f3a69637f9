import { budget } from '../../support/budget.ts';
import { canarySuite, clientsSuite } from './balancing-suite.ts';
import { SCALES } from './fleet.ts';

clientsSuite(
  SCALES.filter(({ size }) => size > 10),
  budget([2], [2, 10]),
);

const canaries = [1, 5, 25].flatMap((percent) =>
  [1, 3, 9].flatMap((stable) =>
    [1, 2, 10, 50, 200].flatMap((inFlight) =>
      [1, 3].flatMap((maxAttempts) =>
        ([null, 'fails'] as const).map((fault) => ({ percent, stable, inFlight, maxAttempts, fault })),
      ),
    ),
  ),
);
canarySuite(canaries.filter((_, i) => i % budget(13, 1) === 0));
