import { expect, it, onTestFinished } from 'vitest';
import { PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { setRedirect } from '../../../src/host/driver/member-addresses.ts';
import { MAX_ENDS } from '../../../src/services/primary-backup/record.ts';
import { Notebook } from '../../support/log-cluster.ts';
import { errorLike, KEY, startSynchronous } from './node-cluster.ts';

const IDS = ['a', 'b'];
const HERE = { a: 'a', b: 'b' };
const ELSEWHERE = { a: 'staging-a', b: 'staging-b' };

/** Starts a cluster. The returned `startCopies` runs copies of its journals on another network. */
async function startOriginal() {
  const { scene, cluster } = await startSynchronous({ members: HERE });
  await scene.write('a', 'one');
  const { clock } = cluster;
  const network = new MemoryNetwork({ latencyMs: 1, clock });
  const errors: unknown[] = [];
  const open = async (id: string, addressSource: string) => {
    const transport = Object.assign(network.transport(id), { setAddress() {} });
    if (addressSource === 'a redirect') setRedirect(transport, () => [{ id, address: `staging-${id}` }]);
    const node = await PrimaryBackupNode.open({
      transport,
      clock,
      journal: await scene.copyOf(id),
      stateMachine: new Notebook(),
      members: addressSource === 'members' ? ELSEWHERE : HERE,
      store: scene.store,
      key: KEY,
      electionTimeoutMs: 100,
      seed: 1,
      onError: (error) => errors.push(error),
    });
    onTestFinished(() => node.close());
    return node;
  };
  const startCopies = (addressSource = 'members') => Promise.all(IDS.map((id) => open(id, addressSource)));
  const stop = () => Promise.all(IDS.map((id) => cluster.stop(id)));
  return { scene, cluster, errors, startCopies, stop };
}

const isLeader = (node: PrimaryBackupNode<string>) => node.status().role === 'leader';

it.each(['members', 'a redirect'])(
  'a cloned cluster reports `wrong-cluster` and does not write the epoch record (addresses from %s)',
  async (addressSource) => {
    const { scene, cluster, errors, startCopies, stop } = await startOriginal();
    const before = await scene.record();
    const copies = await startCopies(addressSource);
    await cluster.run(1000);
    expect(await scene.record()).toEqual(before);
    await scene.write('a', 'two');
    expect(scene.errors).toEqual([]);
    expect(errors).toMatchObject(IDS.map(() => errorLike('wrong-cluster', /primary a .* staging-.* own key/)));
    await stop();
    await cluster.run(1000);
    expect(await scene.record()).toEqual(before);
    for (const copy of copies) expect(JSON.stringify(copy.status().problems)).toContain('is a copy');
    await cluster.settled(copies[1]!.promote({ force: true }));
    await cluster.run(300);
    expect(copies.flatMap((copy) => copy.status().problems)).toEqual([]);
  },
);

it('a cluster at new addresses waits for the clone check before its first election, but not before failovers', async () => {
  const { scene, cluster, errors, startCopies, stop } = await startOriginal();
  const copies = await startCopies();
  await stop();
  const ends = Array.from({ length: MAX_ENDS }, (_, term) => ({ term, index: term }));
  await scene.store.put(KEY, JSON.stringify({ ...(await scene.record()), ends }));
  await cluster.run(399);
  expect(copies.some(isLeader)).toBe(false);
  expect((await scene.record()).ends).toHaveLength(MAX_ENDS);
  await cluster.run(500);
  const backup = copies.find((copy) => !isLeader(copy))!;
  await copies.find(isLeader)!.close();
  await cluster.run(250);
  expect(isLeader(backup)).toBe(true);
  expect(errors).toEqual([]);
});

it("members that restart at their old addresses elect a primary without the clone check's delay", async () => {
  const { cluster, startCopies, stop } = await startOriginal();
  const restarted = await startCopies('log');
  await stop();
  await cluster.run(250);
  expect(restarted.some(isLeader)).toBe(true);
});
