import { expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { Budget } from '../../../src/traffic/rpc/budget.ts';
import { InputQuota, MessageMemory } from '../../../src/traffic/rpc/memory.ts';

it('the memory budget evicts a stalled call, but not a call that is idle because it waits for more memory', async () => {
  const clock = new VirtualClock();
  const budget = new Budget('receiving', clock, 100);
  const newCall = () => ({ connection: {}, stalled: vi.fn() });
  const [slow, growing, next] = [newCall(), newCall(), newCall()];
  budget.take(slow, 60);
  budget.take(growing, 40);
  const reserved = Promise.all([budget.reserve(growing, 50)!, budget.reserve(next, 10)!]);
  await clock.run(4000);
  budget.recordProgress(slow, 1 << 20);
  await clock.run(8000);
  await reserved;
  expect([slow, growing].map(({ stalled }) => stalled.mock.calls.length)).toEqual([1, 0]);
});

/** A budget of 100 bytes, with functions that create calls on it. */
function setUp(direction: 'receiving' | 'sending' = 'receiving') {
  const clock = new VirtualClock();
  const budget = new Budget(direction, clock, 100);
  const call = (connection = {}, path?: string) => ({
    connection,
    ...(path !== undefined && { path }),
    stalled: vi.fn(),
  });
  const holding = (bytes: number, connection = {}) => {
    const holder = call(connection);
    budget.take(holder, bytes);
    return holder;
  };
  return { clock, budget, call, holding };
}

it('only the oldest reservation may grow in a full budget', () => {
  const { budget, holding } = setUp();
  const calls = [holding(50), holding(50)];
  budget.take(calls[0]!, 60);
  expect(calls.map((one) => budget.hasCapacity(one))).toEqual([true, false]);
});

it('a connection above its share of the budget leaves capacity for other connections', () => {
  const { budget, call, holding } = setUp();
  const { connection } = holding(200);
  expect([budget.hasCapacity(call(connection)), budget.hasCapacity(call())]).toEqual([false, true]);
});

it('a call without a connection counts against the budget in full', () => {
  const { budget, call } = setUp();
  const alone = call();
  alone.connection = alone;
  budget.take(alone, 100);
  expect(budget.hasCapacity(call())).toBe(false);
});

it('releasing a reservation that has grown restores the whole budget', () => {
  const { budget, call, holding } = setUp();
  const grown = holding(40);
  budget.take(grown, 200);
  budget.release(grown);
  const hasCapacity = [74, 25, 1].map((bytes) => (holding(bytes), budget.hasCapacity(call())));
  expect(hasCapacity).toEqual([true, true, false]);
});

it('once four times the budget is in use, only calls that already have a reservation may take more memory', () => {
  const { budget, call, holding } = setUp('sending');
  holding(399);
  expect(budget.mayExceed(call())).toBe(true);
  expect([holding(1), call()].map((one) => budget.mayExceed(one))).toEqual([true, false]);
});

it('a call that is released while it waits gets no memory later', async () => {
  const { budget, call, holding } = setUp();
  const first = holding(100);
  const cancelled = call(first.connection);
  const reserved = budget.reserve(cancelled, 10);
  budget.release(cancelled);
  budget.release(first);
  await reserved;
  expect([budget.reservedBytes(cancelled), budget.waiting]).toEqual([0, 0]);
});

it('a stalled call is evicted only once another connection waits', async () => {
  const { clock, budget, call, holding } = setUp();
  const [first, second] = [holding(50), holding(50)];
  void budget.reserve(call(first.connection), 10);
  await clock.run(7000);
  expect([budget.reservedBytes(first), budget.reservedBytes(second)]).toEqual([50, 0]);
});

it('a stalled response is evicted after a minute, and not before', async () => {
  const { clock, budget, call, holding } = setUp('sending');
  const [first] = [holding(50), holding(50)];
  void budget.reserve(call(), 10);
  await clock.run(60_000);
  expect(first.stalled).not.toHaveBeenCalled();
  await clock.run(2000);
  expect(first.stalled).toHaveBeenCalledOnce();
});

it('an overdrawn budget evicts only as many calls as needed, and none that hold no memory', async () => {
  const { clock, holding } = setUp('sending');
  const calls = [0, 150, 150, 150].map((bytes) => holding(bytes));
  await clock.run(10_000);
  expect(calls.map(({ stalled }) => stalled.mock.calls.length)).toEqual([0, 1, 0, 0]);
});

it('a call loses its memory reservation unless it transfers 16 KiB within each stall timeout', async () => {
  const { clock, budget, holding } = setUp();
  const [steady, trickling] = [holding(200), holding(200)];
  budget.recordProgress(trickling, 16 << 10);
  for (let second = 0; second < 10; second++) {
    budget.recordProgress(steady, 8 << 10);
    budget.recordProgress(trickling, 1);
    await clock.run(1000);
  }
  expect([budget.reservedBytes(steady), budget.reservedBytes(trickling)]).toEqual([200, 0]);
});

it('growing a reservation does not postpone its eviction', async () => {
  const { clock, budget, holding } = setUp();
  const holder = holding(400);
  await clock.run(4000);
  budget.take(holder, 401);
  await clock.run(3000);
  expect(holder.stalled).toHaveBeenCalledOnce();
});

it('when a backlog clears, one waiting call starts immediately, and then 64 more each second', async () => {
  const { clock, budget, call, holding } = setUp('sending');
  const backlog = holding(100);
  for (let i = 0; i < 100; i++) void budget.reserve(call(backlog.connection), 0);
  budget.release(backlog);
  expect(budget.waiting).toBe(99);
  await clock.run(1500);
  expect(budget.waiting).toBe(35);
});

it('responses that wait for memory block only new calls of the same method, and only until they are released', () => {
  const { budget, call, holding } = setUp('sending');
  const delayed = call();
  holding(400);
  void budget.untilMayExceed(delayed, 100);
  expect([call(), call({}, 's/other')].map((one) => budget.isBacklogged(one))).toEqual([true, false]);
  budget.release(delayed);
  expect(budget.isBacklogged(call())).toBe(false);
});

it('with 2048 requests waiting for memory, only a request that would also wait is refused', () => {
  const [memory, busy] = [new MessageMemory(new VirtualClock(), 100), {}];
  const grow = (connection: object) => new InputQuota(memory, connection, () => {}).growTo(80);
  for (let i = 0; i <= 2048; i++) void grow(busy);
  expect(() => grow(busy)).toThrow(expect.objectContaining({ code: 'overloaded' }));
  expect(grow({})).toBeUndefined();
});
