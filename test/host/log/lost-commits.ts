import type { JournalRecord } from '../../../src/entries/core.ts';
import type { LogNodeOptions } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { line, numberedLines, startLogCluster, type LogCluster } from '../../support/log-cluster.ts';

export type Options = LogNodeOptions<string> & {
  readonly electionTimeoutMs?: number;
  readonly seed?: number;
  readonly trailingEntries?: number;
  readonly logMemoryBytes?: number;
};
export type Node = RaftNode<string> | ZabNode<string> | MultiPaxosNode<string>;
export type Cluster = LogCluster<Node, Options>;
type Open = (options: Options) => Promise<Node>;

export const protocols: [string, Open][] = [
  ['Raft', (options) => RaftNode.open(options)],
  ['Zab', (options) => ZabNode.open(options)],
  ['Multi-Paxos', (options) => MultiPaxosNode.open(options)],
];

/** Stops a member, and replaces its journal with the appends in `copy`. */
export async function revert(cluster: Cluster, id: string, copy: readonly (readonly JournalRecord[])[]): Promise<void> {
  await cluster.stop(id);
  cluster.wipe(id);
  const journal = new MemoryJournal({ store: cluster.store(id) });
  for (const records of copy) await journal.append(records);
}

/** Commits lines in one batch. */
export async function commit(cluster: Cluster, lines: readonly string[]): Promise<void> {
  const { node } = await cluster.leader();
  await cluster.settled(Promise.all(lines.map((text) => node.propose(line(text)))));
  await cluster.run(5);
}

/** Returns everything that a member has stored, as a string. */
async function diskOf(cluster: Cluster, id: string): Promise<string> {
  const parts: Uint8Array[] = [];
  for await (const item of new MemoryJournal({ store: cluster.store(id) }).replay()) {
    if (item.type === 'record') parts.push(item.record.data);
    else for await (const chunk of item.chunks) parts.push(chunk);
  }
  return Buffer.concat(parts).toString();
}

async function restartAll(cluster: Cluster, options: Partial<Options> = {}): Promise<void> {
  const ids = [...cluster.running.keys()];
  for (const id of ids) await cluster.stop(id);
  for (const id of ids) await cluster.start(id, options);
  await cluster.leader();
}

async function compactAll(cluster: Cluster): Promise<void> {
  await cluster.leader();
  await cluster.run(110); // until then, a new leader keeps entries for the absent member
  for (const { node } of cluster.running.values()) await cluster.settled(node.snapshot());
}

/** A scenario in which two members continue without six commands that the third ("good") member has committed. */
export interface DataLossScenario {
  /** The fraction of its later records that the damaged member keeps: 0 for a stale copy, more for a truncated file. */
  readonly keeps?: number;
  /** Whether the copy is older than the election of the lost term. */
  readonly forgetsVote?: boolean;
  readonly goodIsLeader?: boolean;
  /** Whether the good member is killed before its final write. */
  readonly isKilled?: boolean;
  readonly goodTakesSnapshot?: boolean;
  /** Steps that the other two members take before the good member returns. A number commits that many commands. */
  readonly meanwhile?: readonly (number | 'snapshot' | 'restart' | 'restart with little memory')[];
}

/** Runs the scenario and restarts the good member twice. Returns its failures, and whether the commands survived. */
export async function runDataLossScenario(open: Open, scenario: DataLossScenario, seed = 1) {
  const cluster = await startLogCluster<Node, Options>(open, { seed, trailingEntries: 0, onError: () => {} });
  await commit(cluster, numberedLines(3));
  const { id: leader } = await cluster.leader();
  const [follower, behind] = cluster.others(leader) as [string, string];
  const [good, damaged] = scenario.goodIsLeader ? [leader, follower] : [follower, leader];
  await cluster.stop(behind);
  const { appended } = cluster.get(damaged).journal;
  const copy = appended.splice(0);
  if (scenario.forgetsVote) await restartAll(cluster);
  const lines = numberedLines(6, 'sold');
  await commit(cluster, lines);
  if (scenario.goodTakesSnapshot) await cluster.settled(cluster.get(good).node.snapshot());
  if (scenario.isKilled) {
    await commit(cluster, ['last']);
    cluster.get(good).journal.beforeAppend = () => Promise.reject(new Error('killed'));
  }
  await cluster.stop(good);
  const later = appended.flat();
  await revert(cluster, damaged, [...copy, later.slice(0, later.length * (scenario.keeps ?? 0))]);
  for (const id of [damaged, behind]) await cluster.start(id);
  for (const step of scenario.meanwhile ?? [2]) {
    if (typeof step === 'number') await commit(cluster, numberedLines(step, 'new'));
    else if (step !== 'snapshot') await restartAll(cluster, step === 'restart' ? {} : { logMemoryBytes: 1 });
    else await compactAll(cluster);
  }
  const failures: unknown[] = [];
  for (let run = 0; run < 2; run++) {
    const { node } = await cluster.start(good);
    await cluster.run(50);
    failures.push((node.status().failed?.cause as { code: string } | undefined)?.code);
    await cluster.stop(good);
  }
  const disk = await diskOf(cluster, good);
  const isKept = lines.every((text) => cluster.get(behind).notebook.lines.includes(text));
  return { failures, isKept, isOnDisk: lines.every((text) => disk.includes(text)) };
}
