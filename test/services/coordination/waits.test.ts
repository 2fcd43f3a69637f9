import { describe, expect, it, vi } from 'vitest';
import { Barrier, lockAll, Mutex, Semaphore, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { QuorateError } from '../../../src/entries/core.ts';
import { Owners } from './owners.ts';
import { retryWatch, withLockOptions } from '../../../src/services/coordination/waits.ts';

/** Opens a store whose reads and writes fail after `cut`. */
function openDisconnectable(owners: Owners): { readonly store: CoordinationStore; readonly cut: () => void } {
  const engine = owners.client();
  let isCut = false;
  const whileUp =
    <Request extends unknown[], Answer>(call: (...request: Request) => Promise<Answer>) =>
    (...request: Request): Promise<Answer> =>
      isCut ? Promise.reject(new QuorateError('unavailable', 'it is cut off')) : call(...request);
  const store = owners.open({
    get: whileUp(engine.get),
    put: whileUp(engine.put),
    delete: whileUp(engine.delete),
    list: whileUp(engine.list),
  });
  return { store, cut: () => void (isCut = true) };
}

describe('a wait with `timeoutMs`', () => {
  it.each<[string, (store: CoordinationStore) => Promise<unknown>]>([
    ['a mutex', (store) => new Mutex(store, 'b').lock({ timeoutMs: 100 })],
    ['several locks', (store) => lockAll([new Mutex(store, 'a'), new Mutex(store, 'b')], { timeoutMs: 100 })],
    ['a permit', (store) => new Semaphore(store, 'permits', 1).acquire({ timeoutMs: 100 })],
    ['a barrier', (store) => new Barrier(store, 'barrier', 2).wait({ timeoutMs: 100 })],
  ])('times out promptly even if the store is unreachable: %s', async (_, wait) => {
    const owners = new Owners();
    await new Mutex(owners.open(), 'b').lock();
    await new Semaphore(owners.open(), 'permits', 1).acquire();
    const { store, cut } = openDisconnectable(owners);
    const waiting = expect(wait(store)).rejects.toMatchObject({ code: 'timeout' });
    await owners.run(50);
    cut();
    await owners.settled(waiting);
    expect(owners.clock.now()).toBeLessThan(150);
  });
});

it.each([
  ['unavailable', 'timeout'],
  ['session-lost', 'timeout'],
  ['unauthorized', 'unauthorized'],
])('`lock` with `timeoutMs: 0` maps the store error %s to %s', async (cause, code) => {
  const fail = () => Promise.reject(new QuorateError(cause, 'refused'));
  const locking = withLockOptions(new Owners(), { call: 'lock', what: 'a lock' }, { timeoutMs: 0 }, fail, fail);
  await expect(locking).rejects.toMatchObject({ code });
});

it('a watch does not retry a permanent error', async () => {
  const owners = new Owners();
  const refusal = new QuorateError('unauthorized', 'refused');
  const attempt = vi.fn(async () => {}).mockRejectedValueOnce(refusal);
  await expect(owners.settled(retryWatch(owners.open(), undefined, () => {}, attempt))).rejects.toBe(refusal);
});
