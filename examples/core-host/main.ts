import { mkdtemp, rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { systemClock as clock } from 'quorate/core';
import { openFileJournal } from 'quorate/storage/file';
import { MemoryNetwork } from 'quorate/transport/memory';
import { RaftHost } from './raft-host.ts';

const [members, network, directory] = [['a', 'b', 'c'], new MemoryNetwork(), await mkdtemp('core-host-')];
const keepAlive = setInterval(() => {}, 1000); // a real transport's sockets keep the process alive

async function start(id: string) {
  let total = 0;
  const application = {
    apply: (commands: Uint8Array[]) => commands.map((command) => (total += command[0]!)),
    snapshot: () => Buffer.from(`${total}`),
    restore: (data: Uint8Array) => void (total = Number(Buffer.from(data).toString())),
  };
  const transport = network.transport(id);
  const journal = await openFileJournal({ directory: `${directory}/${id}`, cluster: 'demo', node: id });
  const settings = { members, snapshotEveryEntries: 10, tuning: { trailingEntries: 0 } };
  const host = await RaftHost.open({ transport, journal, clock, application, onError: console.error, ...settings });
  const stop = () => (host.close(), Promise.all([transport.close(), journal.close()]));
  return { host, stop, total: () => total };
}

const servers = await Promise.all(members.map(start));
while (servers.some(({ host }) => host.leader === null)) await sleep(50);
const leader = members.indexOf(servers[0]!.host.leader!);
const follower = (leader + 1) % members.length;

await servers[follower]!.stop();
for (let i = 0; i < 100; i++) await servers[leader]!.host.propose(Uint8Array.of(1));

const restarted = (servers[follower] = await start(members[follower]!));
while (restarted.host.leader === null) await sleep(50);
await restarted.host.read();
console.log('the restarted server counts', restarted.total()); // => the restarted server counts 100

await Promise.all(servers.map(({ stop }) => stop()));
await rm(directory, { recursive: true });
clearInterval(keepAlive);
