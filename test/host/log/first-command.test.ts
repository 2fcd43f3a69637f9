import { describe, expect, it } from 'vitest';
import type { LogNodeOptions, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { line, startLogCluster, write } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string>;
type Open = (options: Options) => Promise<ReplicatedLog<string>>;

const ids = ['a', 'b', 'c'];

/** Wraps `open` so that the state machine has a `firstCommand`. */
function withFirstCommand(open: Open): Open {
  return ({ transport, stateMachine, ...options }) =>
    open({
      ...options,
      transport,
      stateMachine: Object.assign(stateMachine, { firstCommand: () => line('begin') }),
    });
}

describe.each<[string, Open]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['PrimaryBackupNode', (options) => openOnStore(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])('`firstCommand` on %s', (_, open) => {
  it('is applied automatically, before any other command', async () => {
    const cluster = await startLogCluster(withFirstCommand(open), {});
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    await cluster.run(50);
    for (const { notebook } of cluster.running.values()) expect(notebook.lines).toEqual(['begin', 'one']);
  });

  it('is not repeated after a leader change', async () => {
    const cluster = await startLogCluster(withFirstCommand(open), {});
    const former = await cluster.leader();
    await cluster.run(50);
    await cluster.stop(former.id);
    const leader = await cluster.leader([former.id]);
    await write(cluster, leader, 'one');
    expect(leader.notebook.lines).toEqual(['begin', 'one']);
  });

  it('is not added to a log that already has commands', async () => {
    let current = open;
    const cluster = await startLogCluster<ReplicatedLog<string>, Options>((options) => current(options), {});
    await write(cluster, await cluster.leader(), 'one');
    for (const id of ids) await cluster.stop(id);
    current = withFirstCommand(open);
    for (const id of ids) await cluster.start(id);
    const leader = await cluster.leader();
    await write(cluster, leader, 'two');
    expect(leader.notebook.lines).toEqual(['one', 'two']);
  });

  it('is still applied if a snapshot was requested before any command', async () => {
    let current = open;
    const cluster = await startLogCluster<ReplicatedLog<string>, Options>((options) => current(options), {});
    await cluster.leader();
    await cluster.run(50);
    for (const { node } of cluster.running.values()) expect(await node.snapshot()).toBe(0);
    for (const id of ids) await cluster.stop(id);
    current = withFirstCommand(open);
    for (const id of ids) await cluster.start(id);
    const leader = await cluster.leader();
    await write(cluster, leader, 'one');
    expect(leader.notebook.lines).toEqual(['begin', 'one']);
  });
});
