import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  memoryStore,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
} from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { Retry } from '../../../src/entries/resilience.ts';
import { FinalError } from '../../../src/entries/transaction.ts';

const LOCKS = {
  Mutex: (store: CoordinationStore) => new Mutex(store, 'm'),
  ReadWriteLock: (store: CoordinationStore) => new ReadWriteLock(store, 'm').write,
  Semaphore: (store: CoordinationStore) => new Semaphore(store, 'm', 1),
};

describe.each(Object.entries(LOCKS))('`run` of a %s', (_, create) => {
  const open = () => {
    const store = memoryStore();
    onTestFinished(() => store.close());
    return create(store);
  };
  const refusal = new QuorateError('conflict', 'another writer was first');

  it('makes a passed-on error unknown, but not a `FinalError`', async () => {
    const run = (error: Error) => open().run(() => Promise.reject(error));
    await expect(run(refusal)).rejects.toMatchObject({ code: 'conflict', outcome: 'unknown' });
    await expect(run(new FinalError('nothing was done'))).rejects.toMatchObject({ outcome: 'failed' });
  });

  it('is not repeated by a `Retry` after it has begun', async () => {
    const [lock, action] = [open(), vi.fn(() => Promise.reject(new QuorateError('unavailable', 'step 2')))];
    await expect(new Retry().run(() => lock.run(action))).rejects.toMatchObject({ code: 'unavailable' });
    expect(action).toHaveBeenCalledOnce();
  });

  it('keeps the outcome failed if the lock is busy', async () => {
    const [lock, action] = [open(), vi.fn()];
    const error = await lock.run(() => lock.run(action, { timeoutMs: 0 }).catch((busy: unknown) => busy));
    expect(error).toMatchObject({ code: 'timeout', outcome: 'failed' });
    expect(action).not.toHaveBeenCalled();
  });
});
