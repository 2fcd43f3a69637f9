import { expect, it, vi } from 'vitest';
import { TimeoutError } from '../../../../src/core/errors.ts';
import { DiskGuard } from '../../../../src/services/stream/embedded/disk-guard.ts';
import { VirtualClock } from '../../../../src/tools/testing/virtual-clock.ts';

const MB = 1e6;
/** The space for three records of 1000 bytes in total. */
const APPEND_BYTES = 2600;

/** Two members with 100 MB disks. The reserve is 21 MB, of which 10 MB are the margin. */
function setup() {
  const clock = new VirtualClock(10_000);
  const spare = { a: 50 * MB, b: 50 * MB };
  const sizes = { snapshot: 5 * MB, log: 0, growth: MB };
  const diskOf = (member: 'a' | 'b') => ({ member, used: 79 * MB - spare[member], limit: 100 * MB });
  const guard = new DiskGuard({ id: 'a', clock, machine: { sizes }, measure: () => diskOf('a') });
  const ask = vi.fn(async (): Promise<unknown> => {
    const disk = { ...diskOf('b'), resource: 'disk', unit: 'bytes', remedy: '' };
    return [{ ...disk, resource: 'memory', used: 0 }, disk];
  });
  const reachable = ['b'];
  guard.peers = { others: ['b'], reachable: () => reachable, ask };
  function append(bytes = 1000, propose = async () => 'stored') {
    const request = { $stream: 'append', name: 's', id: 'i', appends: [0, -1, 3] } as const;
    return guard
      .admit({ ...request, records: new Uint8Array(bytes) }, propose)
      .catch(({ code }: { code: string }) => code);
  }
  return { clock, spare, sizes, guard, ask, reachable, append };
}

it.each(['a', 'b'] as const)('an append needs space on member %s for two copies and their overhead', async (member) => {
  const { spare, append } = setup();
  spare[member] = APPEND_BYTES - 1;
  expect(await append()).toBe('stream-full');
  spare[member]++;
  expect(await append()).toBe('stored');
});

it('the margin of a large disk is 256 MiB', () => {
  const disk = { member: 'a', used: 0, limit: 1e12 };
  expect(setup().guard.reserveOf(disk)).toBe(11 * MB + 2 ** 28);
});

it('an append reserves space only until it succeeds or fails', async () => {
  const { spare, append } = setup();
  spare.a = APPEND_BYTES;
  await append(1000, () => Promise.reject(new Error('not the leader')));
  expect(await append()).toBe('stored');
  expect(await Promise.all([append(), append()])).toEqual(['stored', 'stream-full']);
});

it('an append that finishes while free disk space is being measured is subtracted from the result', async () => {
  const { spare, append, clock, ask } = setup();
  spare.b = 2 * APPEND_BYTES;
  await append();
  spare.b = APPEND_BYTES;
  const usage = await ask();
  ask.mockReturnValueOnce(new Promise((resolve) => clock.after(700, () => resolve(usage))));
  await clock.run(600);
  void append();
  spare.b = 0;
  await clock.run(200);
  expect(await append()).toBe('stream-full');
});

it.each([
  [500, ['stored', 'stored']],
  [501, ['stored', 'stream-full']],
  [2000, ['stored', 'stream-full']],
  [2001, ['stream-full', 'stream-full']],
])(
  'if a disk has filled up since it was measured %i ms ago, the next two appends have the results %j',
  async (ageMs, results) => {
    const { spare, append, clock } = setup();
    await append();
    spare.b = 0;
    clock.advance(ageMs);
    expect([await append(), await clock.run(0).then(() => append())]).toEqual(results);
  },
);

it('concurrent appends share one measurement, which has a timeout', async () => {
  const { append, ask } = setup();
  await Promise.all([append(), append(), append()]);
  expect(ask.mock.calls).toEqual([['b', { $cluster: 'capacity' }, { timeoutMs: 250 }]]);
});

it('a small append does not overtake a large append that waits for a measurement', async () => {
  const [{ spare, append }, order] = [setup(), [] as number[]];
  spare.a = 2 * APPEND_BYTES;
  await append();
  spare.a = MB;
  await Promise.all([5000, 1].map((bytes) => append(bytes, async () => `${order.push(bytes)}`)));
  expect(order).toEqual([5000, 1]);
});

it.each([
  ['is slow', 'stream-full'],
  ['is down', 'stored'],
])('if a member with a full disk %s, the result of an append is %s', async (fault, result) => {
  const { spare, append, ask, reachable } = setup();
  spare.b = APPEND_BYTES - 1;
  await append();
  if (fault === 'is down') reachable.pop();
  else ask.mockRejectedValue(new TimeoutError('b', 250));
  expect(await append()).toBe(result);
});

it.each([
  [9.9, 3.8, true],
  [10, 3.8, false],
  [9.9, 3.75, false],
  [-15.9, 3.8, true],
  [-16, 3.8, false],
])('with %d MB free beyond the reserve and a log of %d MB, `shouldCompact` returns %s', (spareMb, logMb, isDue) => {
  const { spare, sizes, guard } = setup();
  [spare.a, sizes.log] = [spareMb * MB, logMb * MB];
  expect(guard.shouldCompact()).toBe(isDue);
});

it('compaction is considered again when the log has grown or shrunk by 64 KiB', () => {
  const { spare, sizes, guard } = setup();
  spare.a = 0;
  const results = [0, 65_535, 65_536, 0].map((bytes) => ((sizes.log = 5 * MB + bytes), guard.shouldCompact()));
  expect(results).toEqual([true, false, true, true]);
});

it('a disk that cannot be measured is never low', () => {
  const machine = { sizes: { snapshot: 0, log: MB, growth: 0 } };
  const guard = new DiskGuard({ id: 'a', clock: new VirtualClock(), machine, measure: () => null });
  expect([guard.isLow(), guard.shouldCompact()]).toEqual([false, false]);
});
