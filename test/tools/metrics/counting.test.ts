import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { countInBackground } from '../../../src/tools/metrics/collectors/counting.ts';

async function startCounting() {
  const clock = new VirtualClock();
  const end = new AbortController();
  const count = vi.fn(() => Promise.resolve({ at: clock.now() }));
  const onError = vi.fn();
  const read = countInBackground(
    { functionName: 'test', label: 'jobs', engine: 'mock', count },
    { clock, onError, everyMs: 70, signal: end.signal },
  );
  await clock.run(3);
  return { clock, end, count, onError, read };
}

it('background counting returns null after a failed refresh, until a refresh succeeds', async () => {
  const { clock, count, onError, read } = await startCounting();
  count.mockRejectedValueOnce(new Error('away'));
  await clock.run(70);
  expect([read(), onError.mock.calls.length]).toEqual([null, 1]);
  await clock.run(70);
  expect(read()).toEqual({ at: 140, ageMs: 3 });
});

it.each(['its signal', 'a closed engine'])(
  'background counting ends without an error when stopped by %s',
  async (why) => {
    const { clock, count, end, onError, read } = await startCounting();
    if (why === 'its signal') end.abort();
    else count.mockRejectedValueOnce(new QuorateError('closed', 'closed'));
    await clock.run(300);
    expect([read(), onError.mock.calls]).toEqual([null, []]);
  },
);

it('background counting discards stale counts after a long process freeze', async () => {
  const { clock, read } = await startCounting();
  clock.advance(40_067);
  expect(read()).toEqual({ at: 0, ageMs: 40_070 });
  clock.advance(1);
  expect(read()).toBeNull();
});
