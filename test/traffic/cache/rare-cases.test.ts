import { expect, it } from 'vitest';
import { FleetCache } from 'quorate/cache/fleet';
import { catchWarnings } from '../../support/warnings.js';
import { Scene } from '../rpc/scene.js';
import { setUp } from './set-up.js';

it('a caller who gives up gets its reason, and not the old value', async () => {
  const { cache, clock, fill } = setUp({ ttlMs: 10, staleIfErrorMs: 1000 });
  await fill('k', 'old');
  clock.advance(20);
  const caller = new AbortController();
  const fetched = cache.fetch('k', { signal: caller.signal });
  caller.abort(new Error('gave up'));
  await expect(fetched).rejects.toThrow('gave up');
});

it('a fleet cache takes the second outage of an owner for a restart, too', async () => {
  const warnings = catchWarnings();
  const scene = new Scene();
  const options = { members: ['a', 'b'], load: () => 'value', clock: scene.clock };
  await using a = new FleetCache({ ...options, transport: scene.transport('a') });
  const keys = (round: number): string[] => Array.from({ length: 10 }, (_, i) => `${round} ${i}`);
  const fetchAll = (round: number): Promise<unknown> =>
    scene.settled(Promise.all(keys(round).map((key) => a.fetch(key))));
  await fetchAll(1);
  const transport = scene.transport('b');
  await using b = new FleetCache({ ...options, transport });
  await scene.clock.run(20_000);
  await fetchAll(2);
  expect(b.status().own.loads).toBeGreaterThan(0);
  await transport.close();
  await fetchAll(3);
  expect(warnings).toEqual([]);
});
