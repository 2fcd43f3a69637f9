import { expect, it } from 'vitest';
import { Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { listAt, transact } from '../../../../src/entries/coordination/embedded.ts';
import { StoreCluster } from './store-cluster.ts';

/** Runs `call` on a client that is cut off from all members, and returns its error. */
async function errorWhenCutOff(call: (store: CoordinationStore) => Promise<unknown>): Promise<unknown> {
  const cluster = await StoreCluster.start();
  const { id, store } = cluster.client();
  await cluster.settled(store.put('k', ''));
  cluster.cut(id);
  return cluster.settled(call(store).catch((error: unknown) => error));
}

const calls: Readonly<Record<string, (store: CoordinationStore) => Promise<unknown>>> = {
  openSession: (store) => store.openSession(),
  get: (store) => store.get('k'),
  put: (store) => store.put('k', ''),
  delete: (store) => store.delete('k'),
  list: (store) => store.list(''),
  previous: (store) => store.previous('', 9n),
  enqueue: (store) => store.enqueue('q/', '1', ''),
  transact: (store) => transact(store, { then: [{ get: 'k' }] }),
  listAt: (store) => listAt(store, '', 2n),
};

it.each(Object.keys(calls))('the timeout error of %s names the method', async (name) => {
  const error = await errorWhenCutOff(calls[name]!);
  expect(error).toMatchObject({ code: 'timeout' });
  expect(String(error)).toMatch(new RegExp(`: ${name} had no answer within 30000 ms\\. `));
});

it('the error for a write with an unknown outcome advises reading before writing again', async () => {
  const cluster = await StoreCluster.start();
  const leader = cluster.leader!;
  cluster.cut(leader);
  const error = await cluster.settled(
    cluster.members
      .get(leader)!
      .put('k', 'v')
      .catch((reason: unknown) => reason),
  );
  expect(error).toMatchObject({ outcome: 'unknown', message: expect.stringContaining('read before you write again') });
});

it('a `tryLock` timeout names the lock and has outcome `failed`', async () => {
  const error = await errorWhenCutOff((store) => new Mutex(store, 'nightly').tryLock());
  expect(error).toMatchObject({ code: 'timeout', outcome: 'failed' });
  expect(String(error)).toMatch(/the lock locks\/nightly\/ .* openSession had no answer within/);
});
