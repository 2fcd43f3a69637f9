import { expect, it } from 'vitest';
import { HashRing } from 'quorate/hashing';
import { catchWarnings } from '../../support/warnings.ts';

it.each([
  [0, 1, 0.01, 160],
  [0, 1, 1, 4],
  [0, 0.02, 0.02, 8000],
  [1, 0.02, 0.02, 160],
  [1, 30_000, 30_000, 160],
])('`HashRing` warns %i times for weights %d and %d with `pointsPerNode: %i`', (count, a, b, pointsPerNode) => {
  const warnings = catchWarnings();
  const ring = new HashRing({ a, b }, { pointsPerNode });
  ring.get('key');
  ring.add('c', b);
  ring.get('key');
  expect(warnings).toHaveLength(count);
});
