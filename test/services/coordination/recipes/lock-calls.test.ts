import { expect, it } from 'vitest';
import { Election, Fence, memoryStore, Mutex, ReadWriteLock, Semaphore } from 'quorate/coordination';
import { catchWarnings } from '../../../warnings.js';

it('calls get a lock in their order, with or without a signal or timeout', async () => {
  await using store = memoryStore();
  const options = [{ timeoutMs: 1e6 }, {}, { signal: new AbortController().signal }, {}];
  for (const lock of [new Mutex(store, 'a'), new ReadWriteLock(store, 'b').write, new Semaphore(store, 'c', 1)]) {
    const order: number[] = [];
    await Promise.all(options.map((each, index) => lock.run(() => order.push(index), each)));
    expect(order).toEqual([0, 1, 2, 3]);
  }
});

it('a campaign warns of a callback, which it never calls', async () => {
  const warnings = catchWarnings();
  await using store = memoryStore();
  const election = new Election(store, 'a');
  await election.campaign((() => {}) as never);
  await election.resign();
  expect(warnings).toHaveLength(1);
});

it('a fence names a grant that was not awaited', () => {
  expect(() => new Fence().check(Promise.resolve() as never)).toThrow('await');
});
