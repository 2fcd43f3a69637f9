// Update-replicating logs on three protocols, with a migration, tuple keys, expiries and scheduled calls, both in
// format 3 snapshots and in entries.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { MultiPaxosNode } from 'quorate/paxos';
import { RaftNode } from 'quorate/raft';
import { defineState, expiresAt, map, openReplicaOn, orderedMap, schedule } from 'quorate/state';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { ZabNode } from 'quorate/zab';
import { fill, SHOP } from './support/shop.js';
import { clockFrom, DAY_MS, holds, keep, KEEP_MS, plain, same, temporary, until } from './support/tools.js';

const PROTOCOLS = { raft: RaftNode, 'multi-paxos': MultiPaxosNode, zab: ZabNode };
const IDS = ['a', 'b', 'c'];

const collections = { ...SHOP.collections, seats: orderedMap(), timers: schedule(), calls: map() };
const count = ({ calls }, name) => void calls.set(name, (calls.get(name) ?? 0) + 1);
const commands = {
  ...SHOP.commands,
  count,
  // Adds expiries and timers: `soon` must fire when the data is reopened, and `late` must not.
  hold({ seats, timers }, round) {
    for (const [name, ms] of Object.entries({ soon: DAY_MS, late: KEEP_MS })) {
      seats.set([name, round], crypto.randomUUID(), { ttlMs: ms });
      timers.add('count', [`${name}-${round}`], { delayMs: ms, id: `${name}-${round}` });
    }
  },
};
const queries = {
  ...SHOP.queries,
  calls: ({ calls }) => Object.fromEntries(calls),
  held: ({ seats, timers }, name) =>
    Array.from(seats.entries({ prefix: [name] }), ([key, id]) => [
      key,
      id,
      expiresAt(seats, key),
      timers.timeOf(key.join('-')),
    ]),
};
const first = defineState(collections, commands, queries);
const second = defineState(collections, commands, queries, { version: 2, migrate: (all) => count(all, 'migrate') });

async function openAll(protocol, folder, options) {
  const network = new MemoryNetwork();
  const settings = { members: { a: null, b: null, c: null }, snapshotEveryEntries: 0, trailingEntries: 3 };
  const open = async (id) => {
    const journal = await openFileJournal({
      directory: join(folder, `${protocol}-${id}`),
      cluster: protocol,
      node: id,
      segmentBytes: 4096,
    });
    const transport = network.transport(id);
    return openReplicaOn({ ...options, transport, journal }, (parts) =>
      PROTOCOLS[protocol].open({ ...settings, ...parts }),
    );
  };
  const replicas = await Promise.all(IDS.map(open));
  await Promise.all(replicas.map((replica) => replica.ready()));
  return replicas;
}

const close = (replica) => replica.close().then(() => replica.journal.close());
const contentsOf = ({ local }) => plain({ all: local.all(), late: local.held('late') });
const work = (replica, round) =>
  replica.applied(() => fill(replica.state, round).then(() => replica.state.hold(round)));

/** `a` has a snapshot followed by entries, `b` has the migration in its log, and `c` lacks the last entries. */
async function makeCluster(protocol, folder) {
  const live = temporary();
  const before = await openAll(protocol, live, { state: first });
  await until('the log holds updates', () => before.every((one) => one.status().state.replicates === 'updates'));
  await work(before[0], 1);
  await Promise.all(before.map(close));
  const [a, b, c] = await openAll(protocol, live, { state: second });
  await work(a, 2);
  await a.node.snapshot();
  await close(c);
  await work(b, 3);
  const expected = { wallMs: Date.now(), contents: contentsOf(b) };
  await Promise.all([a, b].map(close));
  keep(live, folder);
  return expected;
}

async function checkCluster(protocol, folder, { wallMs, contents }) {
  const options = { state: second, clock: clockFrom(wallMs + 2 * DAY_MS) };
  const replicas = await openAll(protocol, folder, options);
  await until('what is due happens', async () => (await replicas[0].state.held('soon')).length === 0);
  for (const [at, replica] of replicas.entries()) {
    const who = `${IDS[at]} of ${protocol}`;
    await replica.applied(() => replica.state.remove('none'));
    holds(replica.status().state, { replicates: 'updates', dataVersion: 2 }, `the status of ${who}`);
    same(contentsOf(replica), contents, `the state of ${who}`);
    same(replica.local.calls(), { migrate: 1, 'soon-1': 1, 'soon-2': 1, 'soon-3': 1 }, `what ran once on ${who}`);
  }
  await work(replicas[2], 4);
  const numbers = replicas[2].local.all().orders.map(([, , index]) => index);
  assert.ok(
    numbers.every((number, at) => at === 0 || number > numbers[at - 1]),
    'the numbers of commands go on',
  );
}

export async function make(folder) {
  const expected = {};
  for (const protocol of Object.keys(PROTOCOLS)) expected[protocol] = await makeCluster(protocol, folder);
  return expected;
}

export const check = (folder, expected) =>
  Promise.all(Object.keys(PROTOCOLS).map((protocol) => checkCluster(protocol, folder, expected[protocol])));
