import { canarySuite, clientsSuite } from './balancing-suite.ts';
import { SCALES } from './fleet.ts';

clientsSuite(
  SCALES.filter(({ size }) => size <= 10),
  [2, 10],
);

canarySuite([
  { percent: 5, stable: 1, inFlight: 2, maxAttempts: 1, fault: null },
  { percent: 25, stable: 3, inFlight: 20, maxAttempts: 3, fault: 'fails' },
]);
