import { expect, it } from 'vitest';
import { Fence, IdBlocks, Mutex, type CoordinationStore } from '../../../../src/entries/coordination.js';
import { ids, StoreCluster } from './store-cluster.js';

/** One of each kind of number that must grow. */
async function numbersOf(store: CoordinationStore, fence: Fence): Promise<readonly number[]> {
  const token = await new Mutex(store, 'report').run((grant) => (fence.check(grant), grant.token));
  const blocks = [new IdBlocks(store, 'early'), new IdBlocks(store, 'late'), new IdBlocks(store, 'small', { size: 3 })];
  const taken = await Promise.all(blocks.map((one) => one.take()));
  return [token, await store.put('key', ''), ...taken.map(({ first }) => first)].map(Number);
}

export async function backedUp(hasSnapshot = false) {
  const cluster = await StoreCluster.start();
  const { store } = cluster.client();
  await cluster.settled(new IdBlocks(store, 'early').take());
  if (hasSnapshot) await cluster.settled(cluster.members.get(cluster.leader!)!.node.snapshot());
  const revision = await cluster.settled(store.put('kept', 'yes'));
  return { cluster, store, revision, backup: await cluster.backUp(cluster.leader!) };
}

export function restoreCases(hasSnapshot: boolean): void {
  it('gives higher tokens, revisions and ids than any cluster before it', async () => {
    const { cluster, store, backup } = await backedUp(hasSnapshot);
    const fence = new Fence();
    let last: readonly number[] = [];
    const expectGrowth = async (client: CoordinationStore): Promise<void> => {
      for (let round = 0; round < 3; round++) {
        const numbers = await cluster.settled(numbersOf(client, fence));
        expect(numbers.filter((number, at) => !Number.isSafeInteger(number) || number <= (last[at] ?? 0))).toEqual([]);
        last = numbers;
      }
      await cluster.settled(client.close());
    };
    await expectGrowth(store);
    // The same backup twice, one of the restored cluster, and the first one again.
    for (const isFirst of [true, true, false, true]) {
      await cluster.restore(isFirst ? backup : await cluster.backUp(cluster.leader!));
      await expectGrowth(cluster.client().store);
    }
  });

  it('has the keys with their revisions on all members, also after restarts', async () => {
    const { cluster, revision, backup } = await backedUp(hasSnapshot);
    await cluster.restore(backup);
    const { store } = cluster.client();
    const next = await cluster.settled(store.put('new', ''));
    for (const id of ids) await cluster.restart(id);
    expect((await cluster.settled(store.get('kept')))?.revision).toBe(revision);
    await cluster.until(() => [...cluster.members.values()].every((one) => one.contents().revision === Number(next)));
    for (const id of ids) expect(await cluster.settled(cluster.keysOf(id))).toEqual(['ids/early', 'kept', 'new']);
  });
}
