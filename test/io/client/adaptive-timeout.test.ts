import { expect, it } from 'vitest';
import { AdaptiveTimeout } from '../../../src/io/client/adaptive-timeout.js';

function setUp() {
  let now = 0;
  const timeout = new AdaptiveTimeout({ now: () => now, wall: () => now, after: () => () => {} }, 5000);
  /** Resolves with the limit that the request got. */
  return (ms: number) => timeout.measure(async (limitMs) => ((now += ms), limitMs));
}

it('stays raised for as long as requests are slow', async () => {
  const taking = setUp();
  await taking(5000);
  await taking(8000);
  for (let count = 0; count < 20; count++) expect(await taking(7000)).toBe(16_000);
});

it('only doubles after a frozen process', async () => {
  const taking = setUp();
  expect([await taking(900_000), await taking(1), await taking(1)]).toEqual([5000, 10_000, 10_000]);
});
