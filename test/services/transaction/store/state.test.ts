import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  replicatedTransactions,
  transactionState,
  type TransactionStore,
} from '../../../../src/entries/transaction.js';
import { FEW_HEARTBEATS, StateCluster } from '../../../replication/state/cluster.js';
import { storeConformance } from './conformance.js';

const cluster = new StateCluster<typeof transactionState>();
/** Its calls let virtual time pass until they have their answers. */
let store: TransactionStore;

beforeAll(async () => {
  const { state } = await cluster.open('a', transactionState, { ...FEW_HEARTBEATS, members: { a: null } });
  await cluster.until(() => cluster.leader !== undefined);
  store = new Proxy(replicatedTransactions(state), {
    get:
      (target, name: keyof TransactionStore) =>
      (...given: never[]) =>
        cluster.settled((target[name] as (...all: never[]) => Promise<unknown>)(...given)),
  });
});
afterAll(() => cluster.crash('a'));

storeConformance('a replicated store of one member', () => ({ store, pass: (ms) => cluster.clock.run(ms) }));

it('a transaction that ended twice is cleaned once, and no more than the limit are', async () => {
  await store.clean(0);
  for (const id of 'abc') await store.create({ id, name: 'cleaned', input: '', dueInMs: 0 });
  for (const id of 'abca') {
    await store.update(id, 1, { state: 'committed' });
    await cluster.clock.run(10);
  }
  expect([await store.clean(0, 2), await store.clean(0, 2)]).toEqual([2, 1]);
});

it('a step with an impossible name is refused', async () => {
  await expect(store.update('a', 1, { steps: [{ name: '\0', value: '' }] })).rejects.toMatchObject({ option: 'step' });
});
