import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../src/entries/core.js';
import type { StreamEngine } from '../../../src/entries/stream.js';
import { away, never, range } from '../jobs/world.js';
import { recordOf } from './samples.js';
import { World } from './world.js';

it('gives a shared request up only when its last caller has left', async () => {
  const world = new World();
  const append = vi.fn<StreamEngine['append']>(never);
  const stream = world.open({ append }).stream('s');
  const callers = range(3).map(() => new AbortController());
  void Promise.allSettled(callers.map(({ signal }) => stream.append({ data: 1 }, { signal })));
  await world.run(5);
  const aborted = [];
  for (const caller of callers) {
    caller.abort();
    await world.run(0);
    aborted.push(append.mock.lastCall![2]!.signal!.aborted);
  }
  expect(aborted).toEqual([false, false, true]);
});

it('gives the error of a shared request to each caller', async () => {
  const world = new World();
  const reason = new Error('broken');
  const stream = world.open({ append: () => Promise.reject(reason) }).stream('s');
  const calls = Promise.allSettled(range(3).map((data) => stream.append({ data })));
  expect(await world.end(calls)).toEqual(Array(3).fill({ status: 'rejected', reason }));
});

it('says unknown when the repeat of an append to several partitions is refused', async () => {
  const world = new World();
  const refused = new QuorateError('stream-full', 'full');
  const append = vi
    .fn<StreamEngine['append']>(async (_, all) => all.map(() => ({ refused })))
    .mockRejectedValueOnce(away('unknown'));
  const stream = world.open({ append }).stream('s', { partitions: 3 });
  const records = range(9).map((data) => ({ key: `${data}`, data }));
  for (const outcome of ['unknown', 'failed'])
    await expect(world.end(stream.append(records))).rejects.toMatchObject({ code: 'stream-full', outcome });
});

it('lets 100,000 records wait, and has room again when they are gone', async () => {
  const world = new World();
  const { appender } = world.open().stream('s').parts;
  const records = range(1000).map(() => recordOf('1'));
  const request = { records, expected: null, checked: Promise.reject(new Error('not sent')) };
  void Promise.allSettled(range(100).map(() => appender.append(request)));
  expect(() => appender.append(request)).toThrow('unsent records');
  await world.run(5);
  await expect(appender.append(request)).rejects.toThrow('not sent');
});
