import { expect, it, vi } from 'vitest';
import { FinalError, openCoordinator, saga, type TransactionStore } from '../../../../src/entries/transaction.ts';
import { capacityOf } from '../../../../src/replication/state/capacity.ts';
import { readDecision } from '../../../../src/services/transaction/decision.ts';
import { inCluster } from './cluster.ts';

const options = { maxBytes: 64_000, log() {} };
const create = (store: TransactionStore, name: string, id: string) =>
  store.create({ id, name, input: '', dueInMs: 1e6 });

const usedBy = (member: Parameters<typeof capacityOf>[0]) =>
  capacityOf(member)
    .read()
    .find(({ resource }) => resource === 'sagas')!.used;

async function fill(store: TransactionStore, name = 'filler'): Promise<void> {
  await expect(async () => {
    for (let count = 0; count < 100; count++) await create(store, name, `${name}${count}`);
  }).rejects.toMatchObject({ code: 'store-full' });
}

it(
  'rerunning a compacted saga returns the stored result without repeating any step',
  inCluster('a', async (cluster) => {
    const { transactions: store } = await cluster.startAll(options);
    const [charge, input] = [vi.fn(() => 7), 'x'.repeat(500)];
    const order = saga('order', async (step, _: string) => [await step('charge', charge), await step.event('paid')]);
    await using sagas = openCoordinator({ store, clock: cluster.clock });
    sagas.work([order]);
    await sagas.start(order, 'a', input);
    await sagas.send('a', 'paid', 8, { id: 'p' });
    await sagas.result('a');
    await fill(store);
    expect(await store.get('a')).toMatchObject({ input: '', steps: [{ name: '~event paid' }] });
    expect(await sagas.run(order, 'a', input)).toEqual([7, 8]);
    expect(await sagas.send('a', 'paid', 8, { id: 'p' })).toBe(true);
    await expect(sagas.run(order, 'a', 'y'.repeat(500))).rejects.toMatchObject({ code: 'id-reused' });
    expect(charge).toHaveBeenCalledOnce();
  }),
);

it(
  'compaction drops the payloads of events, runs and caught errors without changing any result',
  inCluster('a', async (cluster) => {
    const { transactions: store, member } = await cluster.startAll(options);
    const body = 'x'.repeat(2000);
    const order = saga('order', async (step, input: string) => {
      await step.event('paid');
      if (input === 'first') return step.continueAsNew(body);
      await step('gift', () => Promise.reject(new FinalError(body))).catch(() => {});
      await step.event('sent');
      return 7;
    });
    await using sagas = openCoordinator({ store, clock: cluster.clock });
    sagas.work([order]);
    const deliver = async () => {
      for (const id of '123') expect(await sagas.send('a', 'paid', body, { id })).toBe(true);
    };
    await sagas.start(order, 'a', 'first');
    await deliver();
    await sagas.send('a', 'sent', body);
    await sagas.result('a');
    const predicted = usedBy(member);
    expect(predicted).toBeLessThan(1300);
    await fill(store);
    await deliver();
    await expect(sagas.send('a', 'sent', body)).rejects.toMatchObject({ code: 'id-reused' });
    expect(await sagas.send('a', 'paid', body, { id: '4' })).toBe(false);
    expect(await sagas.send('a', 'sent', 'y'.repeat(2000))).toBe(false);
    expect(await sagas.run(order, 'a', 'first')).toBe(7);
    expect(await readDecision(store, 'a', 'gift ~2.1')).toBe('abort');
    expect((await store.get('a'))!.input).toContain('first');
    const full = usedBy(member);
    await store.clean(0);
    expect(full - usedBy(member)).toBe(predicted);
  }),
);

it(
  'compaction keeps events intact if dropping steps frees enough space',
  inCluster('a', async (cluster) => {
    const { transactions: store } = await cluster.startAll(options);
    const event = { name: '~event paid', value: JSON.stringify({ ageMs: 0, result: 'x'.repeat(2000) }) };
    await create(store, 'order', 'a');
    await store.update('a', 1, { state: 'committed', steps: [event, { name: 'pay', value: 'x'.repeat(16_000) }] });
    await create(store, 'order', 'b');
    expect((await store.get('a'))!.steps).toEqual([event]);
  }),
);

it(
  'the decision for a failed branch is still `abort` after its saga is compacted',
  inCluster('a', async (cluster) => {
    const { transactions: store } = await cluster.startAll(options);
    await create(store, 'order', 'a');
    await store.update('a', 1, { state: 'committed', steps: [{ name: 'gift', value: '{"error":' }] });
    await fill(store);
    expect(await readDecision(store, 'a', 'gift')).toBe('abort');
  }),
);

it(
  'other saga types can still start after one saga type fills the quota',
  inCluster('a', async (cluster) => {
    const { transactions: store } = await cluster.startAll(options);
    await fill(store);
    expect(await create(store, 'order', 'a')).toBeNull();
    await fill(store, 'order');
  }),
);

it(
  'reported usage excludes the space that compaction would free',
  inCluster('a', async (cluster) => {
    const { transactions: store, member } = await cluster.startAll(options);
    for (const id of 'ab') {
      await create(store, 'order', id);
      await store.update(id, 1, { state: 'committed', steps: [{ name: 'pay', value: 'x'.repeat(9000) }] });
      expect(usedBy(member)).toBe(162);
      await store.clean(0);
    }
  }),
);

it(
  'a record that is written twice counts once against the quota',
  inCluster('a', async (cluster) => {
    const { transactions: store, member } = await cluster.startAll(options);
    const write = () => store.update('a', 1, { steps: [{ name: 'pay', value: 'x'.repeat(500) }] });
    await create(store, 'order', 'a');
    await write();
    const used = usedBy(member);
    await write();
    expect(usedBy(member)).toBe(used);
  }),
);

it(
  'all versions of a saga type share one quota',
  inCluster('a', async (cluster) => {
    const { transactions: store } = await cluster.startAll(options);
    await fill(store, 'order~v2');
    await expect(create(store, 'order', 'a')).rejects.toMatchObject({ code: 'store-full' });
    expect(await create(store, 'refund', 'a')).toBeNull();
  }),
);
