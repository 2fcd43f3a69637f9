import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { memoryStore } from '../../../src/entries/coordination.ts';
import { connectRedis } from '../../../src/entries/coordination/redis.ts';
import { AsyncPrimaryBackupNode, PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import { seedNewCluster } from '../../../src/entries/raft.ts';
import { connect, openMemberOn } from '../../../src/entries/state/node.ts';
import { openFileJournal } from '../../../src/entries/storage/file.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { noopStateMachine, memoryNodeOptions } from '../../host/log/house-scenes.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { line, Notebook } from '../../support/log-cluster.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startRedis } from '../../support/servers/redis.ts';
import { until } from '../../support/until.ts';
import { StoreLink } from './node-store.ts';
import { KEY, tally, tallyOf } from './node-tally.ts';

const cluster = 'test';
const TUNING = { electionTimeoutMs: 300, stalledWriteMs: 30_000 };

/** Two members over TCP, with journals in files, and a client. */
async function startPair() {
  const [folder, store] = [await temporaryDirectory(), memoryStore()];
  const [a, b] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`) as [string, string];
  const members = { a, b };
  const open = async (id: string, more: object = {}) => {
    const options = { id, members, directory: join(folder, id), cluster, state: tally, ...TUNING, ...more };
    const member = await openMemberOn(options, (parts) => PrimaryBackupNode.open({ ...parts, store, key: KEY }));
    onTestFinished(() => member.close());
    return member;
  };
  const running = { a: await open('a'), b: await open('b') };
  const client = await connect({ members, cluster, state: tally });
  onTestFinished(() => client.close());
  await client.state.add('w');
  const untilInSync = () => until(async () => (await store.get(KEY))!.text.includes('"inSync":["a","b"]'));
  await untilInSync();
  return { folder, members, open, running, client, untilInSync };
}

it('a replicated state serves calls during a rolling restart, and a client can move its primary', async () => {
  const { open, running, client } = await startPair();
  const counts = [];
  for (const id of ['a', 'b'] as const) {
    await running[id].stop();
    counts.push(await client.state.add('w'));
    await (await open(id)).ready();
  }
  expect(counts).toEqual([2, 3]);
  expect(await client.transferLeadership('b')).toBe('b');
  expect(await client.clusterStatus()).toMatchObject({ leader: 'b', members: [{ id: 'a' }, { id: 'b' }] });
});

it('the primary of a two-member cluster returns with `rejoin` after losing its disk', async () => {
  const { folder, open, running, client, untilInSync } = await startPair();
  const id = (await client.clusterStatus()).leader as 'a' | 'b';
  await running[id].close();
  await client.state.add('w');
  const returned = await open(id, { directory: join(folder, 'new'), rejoin: true });
  await returned.ready();
  await untilInSync();
  await running[id === 'a' ? 'b' : 'a'].close();
  expect(await client.state.add('w')).toBe(3);
});

it("a replicated state restored from one member's journal continues with a higher epoch", async () => {
  const { folder, members, open, running, client, untilInSync } = await startPair();
  await running.a.transferLeadership('a');
  const { term } = running.a.status();
  for (const member of Object.values(running)) await member.close();
  await using source = await openFileJournal({ directory: join(folder, 'a'), cluster, node: 'a' });
  for (const node of ['a', 'b']) {
    await using target = await openFileJournal({ directory: join(folder, `new-${node}`), cluster, node });
    await seedNewCluster(source, target, { node, members });
  }
  const b = await open('b', { directory: join(folder, 'new-b') });
  await (await open('a', { directory: join(folder, 'new-a') })).ready();
  await untilInSync();
  expect(await client.state.add('w')).toBe(2);
  await b.ready();
  expect([b.local.get('w'), b.status().term > term]).toEqual([2, true]);
});

it('an upgraded member migrates its data once its dead peer is removed', async () => {
  const { open, running, client, untilInSync } = await startPair();
  await running.b.stop();
  await client.state.add('w');
  const b = await open('b', { state: tallyOf({ version: 2, migrate() {} }) });
  await untilInSync();
  await running.a.close();
  await client.changeMembers({ type: 'remove', member: 'a' });
  expect([await b.state.add('w'), b.status().state.dataVersion]).toEqual([3, 2]);
});

it('an asynchronous primary rolls back to a snapshot in a file journal', async () => {
  const [folder, store, network] = [await temporaryDirectory(), memoryStore(), new MemoryNetwork()];
  const open = async (id: string) => {
    const [link, notebook] = [new StoreLink(store), new Notebook()];
    const journal = await openFileJournal({ directory: join(folder, id), cluster: 'test', node: id });
    const own = { journal, stateMachine: notebook, store: link.store, key: KEY, onError: () => {} };
    const patient = { failover: 'manual', maxLagMs: 60_000 } as const;
    const node = await AsyncPrimaryBackupNode.open({
      ...memoryNodeOptions(id, ['a', 'b'], network),
      ...own,
      ...TUNING,
      ...patient,
    });
    onTestFinished(() => node.close().then(() => journal.close()));
    return { link, notebook, node };
  };
  const pair = [await open('a'), await open('b')] as const;
  await Promise.all(pair.map(({ node }) => node.ready()));
  const [old, next] = pair[0].node.status().role === 'leader' ? pair : [pair[1], pair[0]];
  await old.node.propose(line('kept'));
  await old.node.snapshot();
  network.disconnect('a', 'b');
  old.link.fault = 'refused';
  await old.node.propose(line('lost'));
  await next.node.promote();
  await next.node.propose(line('new'));
  network.connect('a', 'b');
  await until(async () => old.notebook.lines.includes('new'));
  expect([old.notebook.lines, old.notebook.restored]).toEqual([['kept', 'new'], 1]);
});

it.runIf(isInstalled('redis'))('Redis is refused as the store', async () => {
  const server = await startRedis();
  onTestFinished(() => server.stop());
  await using store = await connectRedis({ url: `redis://127.0.0.1:${server.port}` });
  const opening = PrimaryBackupNode.open({
    ...memoryNodeOptions('a'),
    stateMachine: noopStateMachine,
    store,
    key: KEY,
  });
  await expect(opening).rejects.toMatchObject({
    code: 'no-fencing',
    message: expect.stringContaining('Redis') as unknown,
  });
});

it('two machines back each other up, and each cluster fails back to its preferred machine', async () => {
  const folder = await temporaryDirectory();
  const store = memoryStore();
  const ports = await freePorts(4);
  const open = async (id: string, name: string, at: number, to: string) => {
    const members = { a: `127.0.0.1:${ports[at]}`, b: `127.0.0.1:${ports[at + 1]}` };
    const options = { id, members, cluster: name, directory: join(folder, `${name}-${id}`), state: tally, ...TUNING };
    const member = await openMemberOn(options, (parts) =>
      PrimaryBackupNode.open({ ...parts, store, key: `${name}/primary`, failback: { to, afterMs: 300 } }),
    );
    onTestFinished(() => member.close());
    return member;
  };
  const startMachine = (id: string) => Promise.all([open(id, 'orders', 0, 'a'), open(id, 'stock', 2, 'b')]);
  const a = await startMachine('a');
  const b = await startMachine('b');
  const untilShared = () => until(async () => b.map((member) => member.status().leader).join() === 'a,b');
  const addToBoth = (machine: typeof a) => Promise.all(machine.map(({ state }) => state.add('w')));
  await untilShared();
  await addToBoth(a);
  for (const member of b) await member.ready();
  for (const member of a) await member.close();
  expect(await addToBoth(b)).toEqual([2, 2]);
  const returned = await startMachine('a');
  await untilShared();
  expect(await addToBoth(returned)).toEqual([3, 3]);
});
