import { expect, it, vi } from 'vitest';
import { ReadLimiter } from '../../../src/services/stream/groups/read-limiter.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { unavailable, range } from '../jobs/world.ts';

const { signal } = new AbortController();

it('`ReadLimiter` allows eight concurrent reads, even after reads have failed or been aborted', async () => {
  const limiter = new ReadLimiter(() => true);
  for (const _ of range(3)) {
    const answer = Promise.withResolvers<void>();
    const leaving = new AbortController();
    const read = vi.fn(() => answer.promise);
    const reads = Promise.allSettled(range(11).map((at) => limiter.schedule(at === 9 ? leaving.signal : signal, read)));
    leaving.abort();
    await nextTurn();
    expect(read).toHaveBeenCalledTimes(8);
    answer.reject(unavailable());
    await reads;
    expect(read).toHaveBeenCalledTimes(10);
  }
});

it.each([true, false])(
  'with 16 MiB buffered, `ReadLimiter` allows a read only if the consumer is idle (busy: %s)',
  async (isBusy) => {
    const limiter = new ReadLimiter(() => isBusy);
    const half = 'x'.repeat(2 ** 19);
    const page = [{ id: '', key: null, data: half, headers: { half }, offset: 0, time: 0, version: null }];
    const releases = range(16).map(() => limiter.hold(page));
    const read = vi.fn(async () => {});
    void limiter.schedule(signal, read);
    await nextTurn();
    expect(read).toHaveBeenCalledTimes(isBusy ? 0 : 1);
    releases[7]!();
    await nextTurn();
    expect(read).toHaveBeenCalledOnce();
  },
);
