/*
 * Partitions the example's servers while clients write and read. Usage: `cut-run.ts DIRECTORY`, next to `server.ts`, in
 * a network namespace where it has full privileges. Prints JSON lines: "up" once the servers have started, then the
 * report. Each server is a child process in its own namespace, and exits with this process, which exits when stdin
 * closes.
 */
import { chmodSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ServerProcess } from '../../../examples/replicated-kv/server-process.ts';
import type { NodeId } from '../../../src/entries/core.ts';
import { KvClients } from './kv-clients.ts';
import { Network } from './network.ts';

/** The result of a run. */
export interface PartitionRunReport {
  /**
   * The initial leader, the leader after a partition from the other servers, and the leader after a partition from
   * servers and clients.
   */
  readonly leaders: readonly NodeId[];
  readonly linearizable: boolean | null;
  readonly checked: number;
}

const CLIENTS = 'clients';
const directory = process.argv[2]!;
const ids: readonly NodeId[] = ['n1', 'n2', 'n3'];

/** Gives every process forked from now on its own network namespace. */
function isolateForks(): void {
  const script = join(directory, 'isolated');
  writeFileSync(script, `#!/bin/sh\nexec unshare --net "${process.execPath}" "$@"\n`);
  chmodSync(script, 0o700);
  process.execPath = script;
}

/** Starts the servers, and joins them over the network. */
async function start(): Promise<{ network: Network; addresses: Record<NodeId, string> }> {
  isolateForks();
  const servers = ids.map((id) => new ServerProcess(id, join(directory, id), fail));
  const listening = await Promise.all(servers.map((server) => server.listen(0, null)));
  const pids = servers.map(({ pid }, i) => [ids[i]!, pid!] as const);
  const network = new Network(new Map([[CLIENTS, process.pid], ...pids]));
  const port = (i: number): string => listening[i]!.slice(listening[i]!.lastIndexOf(':'));
  const addresses = Object.fromEntries(ids.map((id, i) => [id, `${network.address(id)}${port(i)}`]));
  await Promise.all(servers.map((server) => server.join({ engine: 'raft', members: addresses })));
  return { network, addresses };
}

async function run(): Promise<PartitionRunReport> {
  const { network, addresses } = await start();
  printJson('up');
  const clients = await KvClients.open(addresses);
  const others = (id: NodeId): NodeId[] => ids.filter((other) => other !== id);
  /**
   * Partitions the leader until a new leader accepts writes, then heals the partition and waits for the old leader to
   * follow.
   */
  const partitionLeader = async (term: number, from: (leader: NodeId) => string[]): Promise<[NodeId, number]> => {
    const old = await clients.leaderAfter(term);
    network.partition(old.node, from(old.node));
    const next = await clients.leaderAfter(old.term);
    await clients.waitForPuts(50);
    network.heal(old.node, from(old.node));
    await clients.follower(old.node, next);
    return [old.node, next.term];
  };
  await clients.waitForPuts(50);
  const [first, term] = await partitionLeader(0, others);
  const [second, last] = await partitionLeader(term - 1, (leader) => [CLIENTS, ...others(leader)]);
  const third = await clients.leaderAfter(last - 1);
  await clients.waitForPuts(50);
  const { linearizable, checked } = await clients.finish();
  return { leaders: [first, second, third.node], linearizable, checked };
}

function printJson(line: string | PartitionRunReport): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

function fail(error: unknown): void {
  process.stderr.write(`${error instanceof Error ? error.stack : String(error)}\n`);
  process.exit(1);
}

process.stdin.resume().once('end', () => process.exit(1));
run().then((report) => {
  printJson(report);
  process.exit(0);
}, fail);
