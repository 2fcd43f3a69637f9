import { expect, it, vi } from 'vitest';
import { resetWarnings } from '../../src/core/report.ts';
import { RateLimiter } from '../../src/entries/resilience.ts';
import { openMemoryProjection, Projection } from '../../src/entries/stream.ts';
import { World } from '../services/stream/world.ts';

async function countWarnings(act: () => unknown): Promise<number> {
  resetWarnings();
  using spy = vi.spyOn(process, 'emitWarning').mockReturnValue();
  await act();
  return spy.mock.calls.length;
}

it('a rate limiter warns once when it exceeds `maxKeys`', async () => {
  const limiter = new RateLimiter({ limit: 1, windowMs: 1000, maxKeys: 2 });
  const use = (...keys: string[]) => countWarnings(() => keys.map((key) => limiter.allow(key, 1, 0)));
  expect([await use('a', 'b'), await use('c', 'd', 'e')]).toEqual([0, 1]);
});

it.each([true, false])('projections warn only if the stream was trimmed (trimmed: %s)', async (isTrimmed) => {
  const world = new World();
  const stream = world.open().stream('sales');
  const { position } = await world.end(stream.append([{ key: 'a', data: { by: 1 } }]));
  if (isTrimmed) await world.end(stream.trim(position));
  const log = vi.fn();
  await world.end(openMemoryProjection(stream, { initial: () => 0, evolve: () => 0, log }));
  await world.end(new Projection(stream, 'sums').run(1, () => {}, { log }));
  await world.run(100);
  expect(log).toHaveBeenCalledTimes(isTrimmed ? 2 : 0);
});
