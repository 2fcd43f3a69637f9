import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  memoryStore,
  Mutex,
  ReadWriteLock,
  Semaphore,
  type CoordinationStore,
} from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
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
  const multiStep = true;

  it('passes an error on unchanged by default', async () => {
    for (const options of [undefined, { multiStep: false }])
      await expect(open().run(() => Promise.reject(refusal), options)).rejects.toBe(refusal);
  });

  it('makes a passed-on error unknown with `multiStep`, but not a `FinalError`', async () => {
    const run = (error: Error) => open().run(() => Promise.reject(error), { multiStep });
    await expect(run(refusal)).rejects.toMatchObject({ code: 'conflict', outcome: 'unknown' });
    await expect(run(new FinalError('nothing was done'))).rejects.toMatchObject({ outcome: 'failed' });
  });

  it('keeps the outcome failed with `multiStep` if the lock is busy', async () => {
    const [lock, action] = [open(), vi.fn()];
    await expect(lock.run(() => lock.run(action, { multiStep, timeoutMs: 0 }))).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'failed',
    });
    expect(action).not.toHaveBeenCalled();
  });
});
