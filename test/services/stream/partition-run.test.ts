import { expect, it, vi } from 'vitest';
import { sleep } from '../../../src/core/waiting/index.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { PartitionRun } from '../../../src/services/stream/groups/partition-run.ts';
import { unavailable, range } from '../jobs/world.ts';
import { infoOf, recordOf } from './samples.ts';

function open(until = Infinity) {
  const clock = new VirtualClock();
  const { signal } = new AbortController();
  const read = async (from: number) => ({
    records: range(3).map((at) => ({ offset: from + at })),
    next: from + 3,
    end: 99,
  });
  const commit = vi.fn((_offset: number) => sleep(clock, 10));
  const release = vi.fn();
  const handling = { parts: { link: { clock }, rules: { drainMs: 1000 } }, readLimiter: { hold: () => release } };
  const assignment = { partition: 0, offset: 0, signal, releasing: signal, read, commit };
  const call = (signal: AbortSignal, request: (signal: AbortSignal) => unknown) => request(signal);
  const log = { link: { clock, call, engine: { caps: {} } }, read: vi.fn(), bounds: async () => [{ start: 0 }] };
  const trail = { intactUntil: async () => 5 };
  const run = new PartitionRun(
    assignment as never,
    { log, truncationCheck: trail, opened: {}, until } as never,
    handling as never,
    vi.fn(),
  );
  const work = (steps: () => Promise<void>) => Promise.all([run.run(steps), clock.run(500)]);
  return { clock, log, commit, release, run, work };
}

it("a consumer releases each page's memory when the page is finished, and the rest when the run ends", async () => {
  const { release, run, work } = open();
  await work(async () => {
    for (const from of [0, 3, 6, 9]) await run.read(from);
    run.advance(6);
    expect(release).toHaveBeenCalledTimes(2);
  });
  expect(release).toHaveBeenCalledTimes(4);
});

it('a consumer truncates a page at the `until` offset', async () => {
  expect(await open(5).run.read(3)).toEqual({ records: [{ offset: 3 }, { offset: 4 }], next: 5, end: 5 });
});

it('a consumer commits progress made during an earlier commit, even if processing then fails', async () => {
  const { clock, commit, run, work } = open();
  const working = work(async () => {
    run.advance(1);
    await sleep(clock, 5);
    run.advance(2);
    throw new Error('failed');
  });
  await expect(working).rejects.toThrow('failed');
  expect(commit.mock.calls.map(([offset]) => offset)).toEqual([1, 2]);
});

it('a consumer stops handlers and reads when a commit fails', async () => {
  const { commit, run, work } = open();
  commit.mockRejectedValue(new Error('refused'));
  await expect(work(async () => run.advance(1))).rejects.toThrow('refused');
  expect([run.signal.aborted, run.releasing.aborted]).toEqual([true, true]);
});

it.each([
  [3, 3],
  [8, 5],
])('a consumer at offset %i rewinds to offset %i when the stream is intact only up to offset 5', async (from, to) => {
  const { run } = open();
  run.advance(from);
  await run.rewind();
  expect(run.offset).toBe(to);
});

it('`lastBefore` returns the preceding record, even from a finished page', async () => {
  const { run } = open();
  for (const from of [0, 3, 6]) await run.read(from);
  run.advance(3);
  expect([2, 3, 4, 8].map((offset) => run.lastBefore(offset)?.offset)).toEqual([undefined, 2, 3, 7]);
});

it('`serverHas` is false for a moved or out-of-range record, and rejects during an outage', async () => {
  const { log, run } = open();
  const has = () => run.serverHas({ offset: 3, id: 'a' });
  log.read
    .mockResolvedValueOnce({ records: [{ offset: 4, id: 'a' }] })
    .mockRejectedValueOnce(new QuorateError('trimmed', 'gone'))
    .mockRejectedValueOnce(new QuorateError('foreign-position', 'gone'))
    .mockRejectedValueOnce(unavailable());
  expect([await has(), await has(), await has()]).toEqual([false, false, false]);
  await expect(has()).rejects.toThrow('no route');
});

it.each([
  [{ reusesOffsets: true }, 2],
  [{ reusesOffsets: true, transactions: true }, 1],
  [{}, 1],
])('on an engine with %j, two different records at one offset get %i dead letter ids', async (caps, count) => {
  const { log, run } = open();
  const ids = new Set<string>();
  log.link.engine.caps = caps;
  Object.assign(run.source, { opened: { info: infoOf() }, originalOf: vi.fn() });
  Object.assign(run.processor.parts.rules, { table: {} }); // saves the search for earlier letters
  Object.assign(run.processor, { deadLetter: async (id: string) => ids.add(id) });
  for (const id of 'aba')
    await run.deadLetter({ ...recordOf(id), data: id, offset: 3, time: 0, version: null }, {} as never);
  expect(ids.size).toBe(count);
});
