import { describe, expect, it } from 'vitest';
import { Mutex } from '../../../../src/entries/coordination.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { ids, StoreCluster } from './store-cluster.ts';

/** Virtual time allowed for clients to recover after an election: a tenth of the election timeout. */
const RECOVERY_MS = 100;

const faults: Record<string, (cluster: StoreCluster, leader: string) => unknown> = {
  freezes: (cluster, leader) => cluster.network.silent.add(leader),
  'is killed': (cluster, leader) => cluster.kill(leader),
  'has a journal that fails': (cluster, leader) => failJournal(cluster, leader),
};

async function failJournal(cluster: StoreCluster, id: string): Promise<void> {
  const { journal, node } = cluster.members.get(id)!;
  await journal.close();
  cluster.members
    .get(id)!
    .put('last', '')
    .catch(() => {});
  await cluster.until(() => node.status().failed !== null);
}

describe('clients of a store', () => {
  it.each(Object.keys(faults))('resume soon after the election when the leader %s', async (fault) => {
    const cluster = await StoreCluster.start();
    const old = cluster.leader!;
    const [watcher, holder, waiter, owner] = Array.from({ length: 4 }, () => cluster.client().store);
    const events = watcher!.watch('mode')[Symbol.asyncIterator]();
    await cluster.settled(events.next());
    const lease = await cluster.settled(accessOf(owner!).grant(60_000));
    const held = await cluster.settled(new Mutex(holder!, 'lock').lock());
    const done: string[] = [];
    const note = (name: string, call: Promise<unknown>): void => void call.then(() => done.push(name));
    note('watch', events.next());
    note('lock', new Mutex(waiter!, 'lock').lock());
    await cluster.clock.run(1000);

    await faults[fault]!(cluster, old);
    note('put', holder!.put('mode', 'new'));
    note('release', held.release());
    if (fault === 'freezes') note('renewal', accessOf(owner!).renew([lease], new AbortController().signal));
    await cluster.until(() => ids.some((id) => id !== old && cluster.members.get(id)!.status().leader === id));
    await cluster.clock.run(RECOVERY_MS);
    expect(done.sort()).toEqual(['lock', 'put', 'release', ...(fault === 'freezes' ? ['renewal'] : []), 'watch']);
  });
});

describe('a member whose journal fails', () => {
  it("releases its clients' watches, and fails its local watches with the cause", async () => {
    const cluster = await StoreCluster.start();
    const member = cluster.members.get(cluster.leader!)!;
    const watches = [member, cluster.client().store].map((store) => store.watch('mode')[Symbol.asyncIterator]());
    await cluster.settled(Promise.all(watches.map((watch) => watch.next())));
    const [own] = watches.map((watch) => watch.next().catch((error: unknown) => error));
    await cluster.until(() => member.contents().watches === 2);
    await failJournal(cluster, cluster.leader!);
    await cluster.clock.run(1);
    expect(member.contents().watches).toBe(0);
    expect(await own).toMatchObject({ code: 'closed', message: expect.stringContaining('has failed') as string });
  });
});
