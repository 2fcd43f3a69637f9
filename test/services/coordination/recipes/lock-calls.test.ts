import { expect, it } from 'vitest';
import { memoryStore, Mutex, ReadWriteLock, Semaphore } from 'quorate/coordination';

it('locks are granted in call order, with or without a signal or timeout', async () => {
  await using store = memoryStore();
  const options = [{ timeoutMs: 1e6 }, {}, { signal: new AbortController().signal }, {}];
  for (const lock of [new Mutex(store, 'a'), new ReadWriteLock(store, 'b').write, new Semaphore(store, 'c', 1)]) {
    const order: number[] = [];
    await Promise.all(options.map((each, index) => lock.run(() => order.push(index), each)));
    expect(order).toEqual([0, 1, 2, 3]);
  }
});
