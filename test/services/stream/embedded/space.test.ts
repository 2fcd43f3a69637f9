import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { DiskGuard } from '../../../../src/services/stream/embedded/disk-guard.ts';
import { RECLAIM_MS, StreamsService } from '../../../../src/services/stream/embedded/service.ts';
import { bareMember } from './bare-member.ts';

const MB = 1e6;

/** A `DiskGuard` for 100 MB disks with a 20 MB reserve. Each append uses 2 MB. */
function createGuard(usedMb: Record<string, number>) {
  const diskOf = (member: string) => ({ member, used: usedMb[member]! * MB, limit: 100 * MB });
  const machine = { sizes: { snapshot: 5 * MB, log: 0, growth: 0 } };
  const guard = new DiskGuard({ id: 'a', clock: new VirtualClock(), machine, measure: () => diskOf('a') });
  guard.peers = {
    others: ['b', 'c'],
    reachable: (members) => members.filter((member) => member in usedMb),
    ask: async (member) => [{ ...diskOf(member), resource: 'disk', unit: 'bytes', remedy: '' }],
  };
  const request = { $stream: 'append', name: 's', id: 'i', appends: [0, -1, 1], records: new Uint8Array(MB) } as const;
  const propose = vi.fn(async () => {});
  return { propose, append: () => guard.admit(request, propose) };
}

it.each(['a', 'c'])('appends are rejected while the disk of member %s is nearly full', async (member) => {
  const used = { a: 0, b: 0, c: 0, [member]: 79 };
  const { append, propose } = createGuard(used);
  await expect(append()).rejects.toThrow(`the disk of the member ${member} is nearly full`);
  used[member] = 77;
  await append();
  expect(propose).toHaveBeenCalledOnce();
});

it('a stream member counts in-flight appends against the free disk space', async () => {
  const { append, propose } = createGuard({ a: 0, b: 73 });
  await Promise.allSettled(Array.from({ length: 9 }, append));
  expect(propose).toHaveBeenCalledTimes(3);
});

it('a stream member starts a new segment file after an eighth of `maxAgeMs`', async () => {
  const { append, stamp, machine } = await bareMember({ maxAgeMs: 800_000 });
  for (; stamp.time < 360_000; stamp.time += 40_000) await append(1);
  expect(machine.state.segments().size).toBe(3);
});

it.each([
  [200_000, 3_600_000],
  [400_000, RECLAIM_MS],
])('with a 300 kB snapshot, trimming %i bytes triggers the next snapshot after %i ms', async (bytes, delayMs) => {
  const { append, engine, info, machine, clock, node } = await bareMember();
  machine.sizes.snapshot = 300_000;
  await append(1, 'k', '1'.repeat(bytes));
  await engine.trim(info, 1, 1);
  await clock.run(delayMs - 1);
  expect(node.snapshot).not.toHaveBeenCalled();
  await clock.run(1);
  expect(node.snapshot).toHaveBeenCalledOnce();
});

it('bytes that a snapshot has already freed do not trigger another snapshot', async () => {
  const { append, engine, info, machine, clock, node } = await bareMember();
  machine.sizes.snapshot = 300_000;
  for (const [partition, bytes] of [400_000, 1].entries()) {
    await append(partition, 'k', '1'.repeat(bytes));
    await engine.trim(info, partition, 1);
    await clock.run(RECLAIM_MS);
  }
  expect(node.snapshot).toHaveBeenCalledOnce();
});

it('a batch appended after a small, old segment does not create one segment file per record', async () => {
  const { append, engine, info, stamp, machine } = await bareMember({ maxAgeMs: 800_000 });
  await append(1);
  stamp.time += 200_000;
  const records = Array.from({ length: 100 }, (_, at) => ({
    id: `r${at}`,
    key: 'k',
    data: '1'.repeat(100),
    headers: {},
  }));
  await engine.append(info, [{ partition: 1, expected: null, records }]);
  expect(machine.state.segments().size).toBeLessThan(10);
});

it('a stream with `maxAgeMs` still starts a new segment file at the size limit', async () => {
  const { append, stamp, machine } = await bareMember({ maxAgeMs: 800_000 });
  stamp.segmentBytes = 100;
  for (const key of 'abc') await append(1, key, '1'.repeat(100));
  expect(machine.state.segments().size).toBe(3);
});

it('appends count toward the size of the log, but not toward the growth of the snapshot', async () => {
  const { append, machine } = await bareMember();
  await append(0, 'k', '1'.repeat(5000));
  expect(machine.sizes.log).toBeGreaterThan(5000);
  expect(machine.sizes.growth).toBe(0);
});

it('a snapshot records its size, and resets the size counters to what was added while it was taken', async () => {
  const { machine } = await bareMember();
  machine.sizes.growth = 500;
  const expected = { snapshot: 0, log: 0, growth: 0 };
  for await (const { length } of machine.snapshot()) {
    expected.snapshot += length;
    for (const sizes of [machine.sizes, expected]) for (const name of ['log', 'growth'] as const) sizes[name] += 7;
  }
  expect(machine.sizes).toEqual(expected);
});

it('an abandoned snapshot leaves the estimated snapshot size unchanged', async () => {
  const { machine } = await bareMember();
  Object.assign(machine.sizes, { snapshot: 9000, growth: 500 });
  const chunks = machine.snapshot()[Symbol.asyncIterator]();
  await chunks.next();
  await chunks.return!();
  expect(machine.sizes).toMatchObject({ snapshot: 9000, growth: 500 });
});

it.each([
  ['is postponed if the state has grown large', false, false, 0],
  ['is not postponed if the disk is low', true, false, 1],
  ['is taken if the log must be compacted', false, true, 1],
])('the snapshot after a small trim %s', async (_, isLow, shouldCompact, count) => {
  const member = await bareMember();
  const { append, engine, info, machine, clock, node, stamp } = member;
  await append(1);
  machine.sizes.growth = 300_000;
  const guard = { isLow: () => isLow, shouldCompact: () => shouldCompact } as DiskGuard;
  const service = new StreamsService({ ...member, node: node as never, stamp: () => stamp, guard });
  await engine.trim(info, 1, 1);
  await clock.run(RECLAIM_MS);
  service.close();
  expect(node.snapshot).toHaveBeenCalledTimes(count);
});

it('a stream member stores no records that its disk guard rejects', async () => {
  const member = await bareMember();
  const error = new Error('full');
  const guard = { peers: {}, admit: () => Promise.reject(error), shouldCompact: () => false } as never;
  const service = new StreamsService({ ...member, node: member.node as never, stamp: () => member.stamp, guard });
  await member.append(0);
  await expect(service.answer(member.ask.mock.lastCall![0], undefined)).rejects.toBe(error);
});

it.each([
  [null, 1],
  [8, 2],
])('with `maxAgeMs: %s`, appends over 15 s fill %i segment files', async (maxAgeMs, count) => {
  const { append, stamp, machine } = await bareMember({ maxAgeMs });
  for (; stamp.time <= 15_000; stamp.time += 3000) await append(1);
  expect(machine.state.segments().size).toBe(count);
});

it('an old segment of an idle partition does not split the segments of other partitions', async () => {
  const { append, stamp, machine } = await bareMember({ maxAgeMs: 800_000 });
  await append(1);
  stamp.time += 200_000;
  for (const key of 'abc') await append(2, key);
  expect(machine.state.segments().size).toBe(2);
});
