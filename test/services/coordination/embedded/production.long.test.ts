import { describe } from 'vitest';
import { openStoreClient, openStoreReplica } from '../../../../src/entries/coordination/embedded.ts';
import { systemClock, type Transport } from '../../../../src/entries/core.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { productionCases, type CountedPlace } from '../../../../src/entries/testing.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { EmbeddedEngine } from '../../../../src/services/coordination/embedded/engine.ts';
import { accessOf } from '../../../../src/services/coordination/embedded/access.ts';
import { createStore } from '../../../../src/entries/coordination.ts';
import { runCases } from '../../../tools/testing/conformance/run-cases.ts';

const ids = ['a', 'b', 'c'];
const members = Object.fromEntries(ids.map((id) => [id, null]));

async function startCluster() {
  const network = new MemoryNetwork({ clock: systemClock });
  const quiet = { onError: () => {} };
  const open = (transport: Transport) =>
    openStoreReplica({ transport, journal: new MemoryJournal(), members, electionTimeoutMs: 500, ...quiet });
  const opened = await Promise.all(ids.map((id) => open(network.transport(id))));
  await Promise.all(opened.map((member) => member.ready()));
  let clients = 0;
  return {
    network,
    opened,
    leader: () => opened.findIndex(({ node }) => node.status().role === 'leader'),
    open: () => openStoreClient({ transport: network.transport(`client-${++clients}`), members: ids, ...quiet }),
    remove: async () => void (await Promise.all(opened.map((member) => member.close()))),
  };
}

async function cutFollower() {
  const cluster = await startCluster();
  const follower = (cluster.leader() + 1) % 3;
  const others = ids.filter((_, at) => at !== follower);
  return {
    ...cluster,
    openExposed: () => cluster.opened[follower]!,
    disrupt: () => others.forEach((id) => cluster.network.disconnect(ids[follower]!, id)),
    heal: () => others.forEach((id) => cluster.network.connect(ids[follower]!, id)),
  };
}

async function killedLeader() {
  const cluster = await startCluster();
  return { ...cluster, disrupt: () => cluster.opened[cluster.leader()]!.close() };
}

/** Counts each engine call as one request. */
async function load(): Promise<CountedPlace> {
  const cluster = await startCluster();
  let requests = 0;
  const counting: ProxyHandler<EmbeddedEngine> = {
    get(engine, name: keyof EmbeddedEngine) {
      const member = engine[name] as unknown;
      return typeof member === 'function'
        ? (...args: unknown[]) => (requests++, member.apply(engine, args) as unknown)
        : member;
    },
  };
  const open = () => createStore(new Proxy(new EmbeddedEngine(accessOf(cluster.open())), counting));
  return { ...cluster, open, requests: () => requests };
}

describe('the embedded store', { timeout: 1_800_000 }, () => {
  const sizes = process.env['TEST_LOAD'] === 'full' ? {} : { waiters: 200, tasks: 400 };
  runCases(productionCases({ cutFollower, killedLeader, load, ttlMs: 2000, maxExpiryDelayMs: 2000, ...sizes }));
});
