import { openStoreClient, openStoreReplica } from 'quorate/coordination/embedded';
import type { CoordinationStore } from 'quorate/coordination';
import { MemoryJournal } from 'quorate/storage/memory';
import { MemoryNetwork } from 'quorate/transport/memory';
import type { Case, Suite } from '../harness.ts';
import { liveMemory } from '../memory.ts';

/*
 * Measures memory and CPU time per watch and per session, for a member and its client in one process. Growth is linear
 * if small and large counts give similar results.
 */

const PUTS = 20;

/** A store of one member, and a client. */
async function openStore(): Promise<{ readonly client: CoordinationStore; readonly close: () => Promise<void> }> {
  const network = new MemoryNetwork({ maxQueuedMessages: 1_000_000 });
  const timing = { electionTimeoutMs: 1000, heartbeatIntervalMs: 100 };
  const transport = network.transport('a');
  const member = await openStoreReplica({ transport, journal: new MemoryJournal(), members: { a: null }, ...timing });
  await member.ready();
  const client = openStoreClient({ transport: network.transport('client'), members: ['a'] });
  return { client, close: () => client.close().then(() => member.close()) };
}

function cpuNs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) * 1000;
}

async function measureWatches(count: number): Promise<{ readonly bytes: number; readonly ns: number }> {
  const { client, close } = await openStore();
  const before = liveMemory().heapUsed;
  const end = new AbortController();
  let eventCount = 0;
  let wake = (): void => {};
  const watch = async (): Promise<void> => {
    for await (const _ of client.watch('job/', { signal: end.signal })) if (++eventCount % count === 0) wake();
  };
  const watches = Array.from({ length: count }, () => watch().catch(() => {}));
  const allNotified = (): Promise<void> => new Promise((resolve) => (wake = resolve));
  await allNotified();
  const bytes = (liveMemory().heapUsed - before) / count;
  const start = cpuNs();
  for (let n = 0; n < PUTS; n++) {
    const all = allNotified();
    await client.put('job/1', `${n}`);
    await all;
  }
  const ns = (cpuNs() - start) / PUTS / count;
  end.abort();
  await Promise.all(watches);
  await close();
  return { bytes, ns };
}

async function measureSessions(count: number): Promise<{ readonly bytes: number; readonly ns: number }> {
  const { client, close } = await openStore();
  const before = liveMemory().heapUsed;
  const start = cpuNs();
  for (let left = count; left > 0; left -= 1000) {
    await Promise.all(Array.from({ length: 1000 }, () => client.openSession({ ttlMs: 600_000 })));
  }
  const ns = (cpuNs() - start) / count;
  const bytes = (liveMemory().heapUsed - before) / count;
  await close();
  return { bytes, ns };
}

/** Two cases that share one measurement, which the first case runs. */
function casesOf(name: string, measure: () => Promise<{ readonly bytes: number; readonly ns: number }>): Case[] {
  let last: Awaited<ReturnType<typeof measure>>;
  return [
    { name: `${name}, memory of each`, unit: 'bytes', measure: async () => (last = await measure()).bytes },
    { name: `${name}, processor time of each`, unit: 'ns/op', measure: () => last.ns },
  ];
}

const suite: Suite = () => [
  ...[1000, 10_000].flatMap((count) => casesOf(`a change for ${count} watches`, () => measureWatches(count))),
  ...[10_000, 100_000].flatMap((count) => casesOf(`opening ${count} sessions`, () => measureSessions(count))),
];

export default suite;
