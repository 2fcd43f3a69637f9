import { describe, expect, it, vi } from 'vitest';
import { Fence, IdBlocks, Mutex, type CoordinationStore } from '../../../../src/entries/coordination.ts';
import { ids, StoreCluster } from './store-cluster.ts';

/** Takes a fencing token, a revision and ids: the numbers that must always increase. */
async function takeNumbers(store: CoordinationStore, fence: Fence): Promise<readonly number[]> {
  const token = await new Mutex(store, 'report').run((grant) => (fence.check(grant), grant.token));
  const blocks = [new IdBlocks(store, 'early'), new IdBlocks(store, 'late'), new IdBlocks(store, 'small', { size: 3 })];
  const taken = await Promise.all(blocks.map((one) => one.take()));
  return [token, await store.put('key', ''), ...taken.map(({ first }) => first)].map(Number);
}

async function startAndBackUp(hasSnapshot = false) {
  const cluster = await StoreCluster.start();
  const { store } = cluster.client();
  await cluster.settled(new IdBlocks(store, 'early').take());
  if (hasSnapshot) await cluster.settled(cluster.members.get(cluster.leader!)!.node.snapshot());
  const revision = await cluster.settled(store.put('kept', 'yes'));
  return { cluster, store, revision, backup: await cluster.backUp(cluster.leader!) };
}

function restoreCases(hasSnapshot: boolean): void {
  it('a restored store issues higher tokens, revisions and ids than any issued before the restore', async () => {
    const { cluster, store, backup } = await startAndBackUp(hasSnapshot);
    const fence = new Fence();
    let last: readonly number[] = [];
    const expectGrowth = async (client: CoordinationStore): Promise<void> => {
      for (let round = 0; round < 3; round++) {
        const numbers = await cluster.settled(takeNumbers(client, fence));
        expect(numbers.filter((number, at) => !Number.isSafeInteger(number) || number <= (last[at] ?? 0))).toEqual([]);
        last = numbers;
      }
      await cluster.settled(client.close());
    };
    await expectGrowth(store);
    // Restore the same backup twice, then a backup of the restored cluster, then the first backup again.
    for (const isFirst of [true, true, false, true]) {
      await cluster.restore(isFirst ? backup : await cluster.backUp(cluster.leader!));
      await expectGrowth(cluster.client().store);
    }
  });

  it('a restored store keeps keys and their revisions on all members, even after restarts', async () => {
    const { cluster, revision, backup } = await startAndBackUp(hasSnapshot);
    await cluster.restore(backup);
    const { store } = cluster.client();
    const next = await cluster.settled(store.put('new', ''));
    for (const id of ids) await cluster.restart(id);
    expect((await cluster.settled(store.get('kept')))?.revision).toBe(revision);
    await cluster.until(() => [...cluster.members.values()].every((one) => one.contents().revision === Number(next)));
    for (const id of ids) expect(await cluster.settled(cluster.keysOf(id))).toEqual(['ids/early', 'kept', 'new']);
  });
}

describe('a store that is restored from a backup with a snapshot', () => restoreCases(true));

it('a watch that saw changes lost in a restore resyncs, even after new writes', async () => {
  const { cluster, store, backup } = await startAndBackUp();
  const events = store.watch('w/')[Symbol.asyncIterator]();
  await cluster.settled(events.next());
  await cluster.settled(store.put('w/lost', ''));
  await cluster.settled(events.next());
  await cluster.restore(backup);
  const other = cluster.client().store;
  for (const key of ['w/1', 'w/2']) await cluster.settled(other.put(key, ''));
  const { value } = await cluster.settled(events.next());
  expect(value).toMatchObject({ type: 'resync', entries: [{ key: 'w/1' }, { key: 'w/2' }] });
});

it('ids start at 1 and have no gaps if the store was never restored', async () => {
  const { cluster, store } = await startAndBackUp();
  await cluster.settled(store.put('ids/earlybird', '7'));
  expect(await cluster.settled(new IdBlocks(store, 'early').take())).toEqual({ first: 1001, last: 2000 });
  expect(await cluster.settled(new IdBlocks(store, 'earl').take())).toEqual({ first: 1, last: 1000 });
});

describe('a store that is restored from a backup without a snapshot', () => restoreCases(false));

it.each([
  ['early', 50_000, 50_000],
  ['new', 300, 300],
  ['new', 1e15, 1e15],
])('after a restore, id series %s with `first: %d` resumes at %d and warns once', async (name, first, expected) => {
  const { cluster, backup } = await startAndBackUp();
  await cluster.restore(backup);
  const { store } = cluster.client();
  const log = vi.fn();
  for (let block = 0; block < 3; block++) {
    expect(await cluster.settled(new IdBlocks(store, name, { first, log }).next())).toBe(expected + 1000 * block);
    await cluster.settled(store.put('other', ''));
  }
  expect(log).toHaveBeenCalledExactlyOnceWith('warn', expect.stringContaining('restored'), { code: 'went-back' });
});

it('`IdBlocks` skips the ids lost in a second restore, even with an explicit `first`', async () => {
  const { cluster, backup } = await startAndBackUp();
  const take = (options = {}) => cluster.settled(new IdBlocks(cluster.client().store, 'early', options).take());
  await cluster.restore(backup);
  await take();
  const second = await cluster.backUp(cluster.leader!);
  const lost = await take({ first: 1000 });
  await cluster.restore(second);
  expect((await take({ first: 1000 })).first).toBeGreaterThan(lost.last);
});

it('after a total data loss, old and new clients can write together without losing writes', async () => {
  const cluster = await StoreCluster.start();
  const confirmed: string[] = [];
  const put = (store: CoordinationStore, key: string): Promise<unknown> =>
    cluster.settled(store.put(key, '').then(() => confirmed.push(key), String));
  const old = cluster.client().store;
  await cluster.clock.run(5000); // so that the client's session number differs from the members' session numbers
  await cluster.settled(old.put('lost', ''));
  await cluster.replace();
  await cluster.clock.run(5000);
  const clients = [old, ...Array.from({ length: 8 }, () => cluster.client().store)];
  for (const [i, store] of clients.entries()) if (store !== old) await put(store, `first/${i}`);
  for (const round of ['second', 'third'])
    for (const [i, store] of clients.entries()) await put(store, `${round}/${i}`);
  expect(await cluster.keysOf(cluster.leader!)).toEqual(confirmed.sort());
  expect(confirmed.filter((key) => key.startsWith('third/'))).toHaveLength(clients.length);
});
