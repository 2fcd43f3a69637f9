import { expect, it } from 'vitest';
import { AdaptiveTimeout } from '../../../src/engines/client/adaptive-timeout.ts';

function setUp() {
  let now = 0;
  const timeout = new AdaptiveTimeout({ now: () => now, wall: () => now, after: () => () => {} }, 5000);
  /** Simulates a request that takes `ms`, and resolves with the timeout that it was given. */
  return (ms: number) => timeout.measure(async (limitMs) => ((now += ms), limitMs));
}

it('an adaptive timeout stays raised while requests remain slow', async () => {
  const request = setUp();
  await request(5000);
  await request(8000);
  for (let count = 0; count < 20; count++) expect(await request(7000)).toBe(16_000);
});

it('an adaptive timeout at most doubles after a long process pause', async () => {
  const request = setUp();
  expect([await request(900_000), await request(1), await request(1)]).toEqual([5000, 10_000, 10_000]);
});
