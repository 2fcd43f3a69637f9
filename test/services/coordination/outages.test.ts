import { describe, expect, it } from 'vitest';
import { Mutex, Semaphore } from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { readAnswer } from '../../../src/services/coordination/etcd/responses.ts';
import { Owners } from './owners.ts';
import { shortTtl, type Wait, waits } from './outages-fixtures.ts';

const tries = Object.entries<Wait>({
  tryLock: (store) => new Mutex(store, 'a', shortTtl).tryLock(),
  tryAcquire: (store) => new Semaphore(store, 'a', 1, shortTtl).tryAcquire(),
});

const containing = (text: string): string => expect.stringContaining(text) as string;

/** Fails like an etcd server that has exceeded its space quota. */
async function failAsFullEtcd(): Promise<never> {
  const answer = JSON.stringify({ code: 8, message: 'etcdserver: mvcc: database space exceeded' });
  return readAnswer(answer, 429, 'etcd', () => expect.unreachable());
}

describe('a wait that starts during a store outage', () => {
  it.each(waits)('completes once the store is available again: %s', async (_, wait) => {
    const owners = new Owners();
    const { store, cut, mend } = owners.openCuttable();
    cut();
    owners.clock.after(5000, mend);
    await owners.settled(wait(store));
    expect(owners.clock.now()).toBeGreaterThanOrEqual(5000);
  });

  it.each(waits)('times out with the last store error as its cause: %s', async (_, wait) => {
    const owners = new Owners();
    const { store, cut } = owners.openCuttable();
    cut();
    await expect(owners.settled(wait(store, { timeoutMs: 3000 }))).rejects.toMatchObject({
      code: 'timeout',
      outcome: 'failed',
      message: containing('it is cut off'),
      cause: { code: 'unavailable' },
    });
  });

  it.each(waits)('rejects when its signal aborts: %s', async (_, wait) => {
    const owners = new Owners();
    const { store, cut } = owners.openCuttable();
    const controller = new AbortController();
    cut();
    owners.clock.after(3000, () => controller.abort(new Error('enough')));
    await expect(owners.settled(wait(store, { signal: controller.signal }))).rejects.toThrow('enough');
  });

  it.each(waits)('throws at once for a wrong password: %s', async (_, wait) => {
    const store = new Owners().open({ openSession: () => Promise.reject(new QuorateError('unauthorized', 'no')) });
    await expect(wait(store)).rejects.toMatchObject({ code: 'unauthorized' });
  });

  it('times out without a `cause` if the outage has already ended', async () => {
    const owners = new Owners();
    await new Mutex(owners.open(), 'a').lock();
    const { store, cut, mend } = owners.openCuttable();
    cut();
    owners.clock.after(500, mend);
    const waiting = new Mutex(store, 'a').lock({ timeoutMs: 3000 }).catch((error: unknown) => error);
    expect(await owners.settled(waiting)).not.toHaveProperty('cause');
  });
});

describe('a non-blocking acquire', () => {
  it.each(tries)('fails immediately when the store is unavailable: %s', async (_, attempt) => {
    const { store, cut } = new Owners().openCuttable();
    cut();
    await expect(attempt(store)).rejects.toMatchObject({ code: 'unavailable' });
  });

  it.each(tries)('fails immediately when the store rejects writes: %s', async (_, attempt) => {
    await expect(attempt(new Owners().open({ put: failAsFullEtcd }))).rejects.toThrow('etcd is full');
  });

  it('acquires the lock even if a response is lost', async () => {
    const owners = new Owners();
    expect(await owners.settled(new Mutex(owners.openLosingAnswer(), 'a').tryLock())).not.toBeNull();
  });
});

describe('a full etcd', () => {
  it.each(waits)('is reported in the timeout error of %s', async (_, wait) => {
    const owners = new Owners();
    await expect(owners.settled(wait(owners.open({ put: failAsFullEtcd }), { timeoutMs: 3000 }))).rejects.toThrow(
      'etcd is full',
    );
  });

  it('fails `lock` immediately when it rejects the session', async () => {
    await expect(new Mutex(new Owners().open({ openSession: failAsFullEtcd }), 'a').lock()).rejects.toThrow(
      'etcd is full',
    );
  });
});
