import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { ClockCheck } from '../../../src/replication/state/clock-check.ts';

/** Sets up a `ClockCheck` with the given peer clock offsets. Responses take 100 ms; a `null` peer never responds. */
function setup(ahead: Record<string, number | null>) {
  const clock = new VirtualClock();
  const time = { localTime: () => clock.now(), agree: vi.fn(), aheadMs: 0, disagrees: false };
  const askedAt = new Set<number>();
  const timeOf = (id: string) =>
    new Promise((resolve) => {
      const now = clock.now();
      const ms = ahead[id];
      askedAt.add(now);
      if (typeof ms === 'number') clock.after(100, () => resolve(now + ms));
    });
  const reachQuorum = vi.fn(async () => {});
  const check = new ClockCheck({
    id: 'a',
    clock,
    time: time as never,
    others: () => Object.keys(ahead),
    timeOf,
    reachQuorum,
  });
  return { clock, time, askedAt, check, reachQuorum };
}

it('`ClockCheck` reports a peer whose clock is off by more than a second plus the round-trip time', async () => {
  const ahead = { b: 1100, c: 3100, d: -2000 };
  const { clock, check } = setup(ahead);
  await clock.run(2200);
  expect(check.problems.map(({ member, message }) => `${member}: ${message}`)).toEqual([
    'c: its clock is 3.0 s ahead of that of a',
    'd: its clock is 2.0 s behind that of a',
  ]);
  ahead.c = 0;
  await clock.run(30_000);
  expect(check.problems).toMatchObject([{ member: 'd' }]);
});

it.each<[Record<string, number | null>, number[][]]>([
  [{}, [[]]],
  [{ b: -7, c: null }, [[-7]]],
  [{ b: -7, c: NaN, d: null }, []],
  [
    { b: -7, c: 50, d: 109 },
    [
      [-7, 0],
      [-7, 0, 9],
    ],
  ],
])('`ClockCheck` agrees on a time only when a majority responds (peer offsets: %j)', async (ahead, agreed) => {
  const { clock, time } = setup(ahead);
  await clock.run(2200);
  expect(time.agree.mock.calls.map(([aheadMs]) => aheadMs as number[])).toEqual(agreed);
});

it('`ClockCheck` compares clocks promptly after a clock jump, then every 5 s until closed', async () => {
  const { clock, time, askedAt, check } = setup({ b: 0 });
  await clock.run(3500);
  time.disagrees = true;
  await clock.run(6000);
  check.close();
  await clock.run(6000);
  expect([...askedAt]).toEqual([2000, 4000, 9000]);
});

it.each([
  [-1000, 0, 0],
  [-1001, 0, 100],
  [-1001, -5000, 250],
  [-1001, null, 2000],
])(
  "when the log time is %i ms ahead and a peer's clock is %s ms ahead, `confirm()` takes %i ms",
  async (aheadMs, b, expected) => {
    const { clock, time, check } = setup({ b, c: null });
    time.aheadMs = aheadMs;
    const confirmedAt = Promise.resolve(check.confirm()).then(() => clock.now());
    await clock.run(2500);
    expect(await confirmedAt).toBe(expected);
    expect(check.confirm()).toBeNull();
  },
);

it('`ClockCheck` reports `clock-differs` if the log time is over a second ahead of the clocks', () => {
  const { time, check } = setup({});
  time.aheadMs = 1001;
  expect(check.problems).toMatchObject([{ member: 'a', reason: 'clock-differs' }]);
});

it('a partitioned member cannot confirm a clock jump, and retries after reconnecting', async () => {
  const ahead: Record<string, number | null> = { b: null, c: null };
  const { clock, time, check, reachQuorum } = setup(ahead);
  time.aheadMs = -86_400_000;
  reachQuorum.mockRejectedValueOnce(new Error('cut off'));
  await Promise.all([expect(check.confirm()).rejects.toThrow('cut off'), clock.run(250)]);
  const confirmed = check.confirm();
  ahead['b'] = -86_400_000;
  await Promise.all([confirmed, clock.run(500)]);
  expect(time.agree.mock.calls).toEqual([[[-86_400_000], 3]]);
});

it('`ClockCheck` does not take a failed request for a time, and uses the next answer', async () => {
  const clock = new VirtualClock(60_000);
  const time = { localTime: () => clock.now(), agree: vi.fn(), aheadMs: 0, disagrees: false };
  const timeOf = vi.fn<() => Promise<number>>().mockRejectedValue(new Error('unreachable'));
  const check = new ClockCheck({
    id: 'a',
    clock,
    time: time as never,
    others: () => ['b'],
    timeOf,
    async reachQuorum() {},
  });
  await clock.run(30_000);
  expect([check.problems, time.agree.mock.calls]).toEqual([[], []]);
  timeOf.mockImplementation(async () => clock.now());
  await clock.run(30_000);
  expect(time.agree).toHaveBeenCalledWith([0], 2);
});
