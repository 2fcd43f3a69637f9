import { expect, it, vi } from 'vitest';
import { countInBatches } from '../../../src/services/engine-client/operate.ts';
import { range } from '../jobs/world.ts';

it('`countInBatches` counts each name once, in order, across several batches', async () => {
  expect(
    await countInBatches(range(9).map(String), new AbortController().signal, async (name) => Number(name)),
  ).toEqual(range(9));
});

it('`countInBatches` starts no more batches after an abort', async () => {
  const caller = new AbortController();
  const count = vi.fn(async () => caller.abort(new Error('left')));
  await expect(countInBatches(range(9).map(String), caller.signal, count)).rejects.toThrow('left');
  expect(count).toHaveBeenCalledTimes(4);
});
