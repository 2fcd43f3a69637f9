import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  replicatedTransactions,
  transactionState,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { FEW_HEARTBEATS, StateCluster } from '../../../replication/state/cluster.ts';
import { storeConformance } from './conformance.ts';

const cluster = new StateCluster<typeof transactionState>();
/** A store whose calls advance virtual time until they settle. */
let store: TransactionStore;
/** The calls made to the state, with the size of each response. */
let answers: { readonly name: string; readonly length: number }[] = [];

beforeAll(async () => {
  const { state } = await cluster.open('a', transactionState, { ...FEW_HEARTBEATS, members: { a: null } });
  await cluster.until(() => cluster.leader !== undefined);
  const recorded = new Proxy({} as typeof state, {
    get:
      (_, name: keyof typeof state) =>
      async (...given: never[]) => {
        const answer = await (state[name] as (...all: never[]) => Promise<unknown>)(...given);
        answers.push({ name, length: JSON.stringify([answer]).length });
        return answer;
      },
  });
  store = new Proxy(replicatedTransactions(recorded), {
    get:
      (target, name: keyof TransactionStore) =>
      (...given: never[]) =>
        cluster.settled((target[name] as (...all: never[]) => Promise<unknown>)(...given)),
  });
});
afterAll(() => cluster.crash('a'));

storeConformance('a replicated store of one member', () => ({ store, pass: (ms) => cluster.clock.run(ms) }));

it('`clean` counts a transaction once even if it was marked as committed twice', async () => {
  await store.clean(0);
  for (const id of 'abc') await store.create({ id, name: 'cleaned', input: '', dueInMs: 0 });
  for (const id of 'abca') {
    await store.update(id, 1, { state: 'committed' });
    await cluster.clock.run(10);
  }
  expect([await store.clean(0, 2), await store.clean(0, 2)]).toEqual([2, 1]);
});

it('`update` rejects a step with an invalid name', async () => {
  await expect(store.update('a', 1, { steps: [{ name: '\0', value: '' }] })).rejects.toMatchObject({ option: 'step' });
});

const claim = (name: string) => store.claim({ owner: 'me', names: [name], leaseMs: 60_000, limit: 9 });

it('`claim` and `clean` send only read queries when there is nothing to do', async () => {
  await store.create({ id: 'later', name: 'idle', input: '', dueInMs: 60_000 });
  await store.create({ id: 'over', name: 'idle', input: '', dueInMs: 0, state: 'committed' });
  answers = [];
  await claim('idle');
  await store.clean(3_600_000);
  expect(answers.map(({ name }) => name)).toEqual(['claimable', 'cleanable']);
});

it('large transactions are listed and claimed in pages', async () => {
  const value = 'x'.repeat(100_000);
  const steps = [...'abcde'].map((name) => ({ name, value: name === 'c' ? value.repeat(3) : value }));
  for (const id of 'vwxyz') await store.create({ id, name: 'large', input: value, dueInMs: 0 });
  await store.update('x', 1, { steps, output: value, problem: value });
  answers = [];
  const listed = (await store.list({ limit: 1000 })).filter(({ name }) => name === 'large');
  const claims = [await claim('large'), await claim('large'), await claim('large')];
  expect([listed, ...claims].map((all) => all.map(({ id }) => id).join(''))).toEqual(['vwxyz', 'vw', 'x', 'yz']);
  expect(claims[1]![0]!.steps).toEqual(steps);
  expect(Math.max(...answers.map(({ length }) => length))).toBeLessThan(301_000);
});

it('`get` returns named step records that do not fit into one page', async () => {
  const steps = [...'abc'].map((name) => ({ name, value: 'x'.repeat(100_000) }));
  await store.create({ id: 'wide', name: 'wide', input: '', dueInMs: 60_000 });
  await store.update('wide', 1, { steps });
  expect((await store.get('wide', [...'abc']))!.steps.map(({ name }) => name)).toEqual([...'abc']);
});

it('`restart` keeps the records of a transaction whose id has the same prefix', async () => {
  const steps = [{ name: 'pay', value: '{}' }];
  for (const id of ['loop', 'loop2']) {
    await store.create({ id, name: 'loop', input: '', dueInMs: 60_000 });
    await store.update(id, 1, { steps });
  }
  expect(await store.restart!('loop', 1, { name: 'loop', steps: [], stepCount: 1 })).toBe(true);
  expect((await store.get('loop2'))!.steps).toEqual(steps);
});
