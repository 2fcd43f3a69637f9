import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { StreamLink } from '../../../src/services/stream/link.ts';
import { Sweeper } from '../../../src/services/stream/sweeper.ts';
import { unavailable } from '../jobs/world.ts';
import { infoOf } from './samples.ts';

function open() {
  const clock = new VirtualClock();
  const sweep = vi.fn(async () => false);
  const engine = { name: 'the engine', caps: { wakes: false, administers: true }, async close() {}, sweep };
  const link = new StreamLink(engine as never, { clock, onError() {} });
  const info = { ...infoOf(), maxBytes: 1600 };
  return { clock, sweep, start: () => new Sweeper({ link, readStoredInfo: async () => info } as never, info) };
}

it('a retention sweep runs each time small appends add up to a sixteenth of `maxBytes`', async () => {
  const { clock, sweep, start } = open();
  const sweeper = start();
  const counts = [];
  while (counts.length < 6) {
    sweeper.appended(35);
    await clock.run(10);
    counts.push(sweep.mock.calls.length);
  }
  expect(counts).toEqual([1, 1, 2, 2, 2, 3]);
});

it('retention sweeps repeat until no work is left, even after a failure', async () => {
  const { clock, sweep, start } = open();
  sweep.mockResolvedValueOnce(true).mockRejectedValueOnce(unavailable()).mockResolvedValueOnce(true);
  start();
  await clock.run(5000);
  expect(sweep).toHaveBeenCalledTimes(4);
});

it('retention sweeps stop when the stream is deleted', async () => {
  const { clock, sweep, start } = open();
  sweep.mockRejectedValue(new QuorateError('stream-deleted', 'gone'));
  start();
  await clock.run(200_000);
  expect(sweep).toHaveBeenCalledOnce();
});
