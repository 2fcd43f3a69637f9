import { expect, it } from 'vitest';
import { QuorateError } from '../../../src/entries/core.ts';
import type { LogNodeOptions, ReplicatedLog } from '../../../src/entries/host.ts';
import { MultiPaxosNode } from '../../../src/entries/paxos.ts';
import { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode } from '../../../src/entries/zab.ts';
import { openOnStore } from '../../services/primary-backup/node-store.ts';
import { line, startLogCluster, write } from '../../support/log-cluster.ts';

type Options = LogNodeOptions<string>;
type Open = (options: Options) => Promise<ReplicatedLog<string>>;

it.each<[string, Open]>([
  ['RaftNode', (options) => RaftNode.open(options)],
  ['ZabNode', (options) => ZabNode.open(options)],
  ['PrimaryBackupNode', (options) => openOnStore(options)],
  ['MultiPaxosNode', (options) => MultiPaxosNode.open(options)],
])('%s never appends a command that `checkCommand` rejects', async (_, open) => {
  const unwanted = line('unwanted');
  const checkCommand = (command: Uint8Array): void => {
    if (command.length === unwanted.length) throw new QuorateError('unwanted', 'not this one');
  };
  const cluster = await startLogCluster<ReplicatedLog<string>, Options>(
    ({ stateMachine, ...options }) => open({ ...options, stateMachine: Object.assign(stateMachine, { checkCommand }) }),
    {},
  );
  const leader = await cluster.leader();
  await expect(leader.node.propose(unwanted)).rejects.toMatchObject({ code: 'unwanted', outcome: 'failed' });
  await write(cluster, leader, 'one');
  expect(leader.notebook.lines).toEqual(['one']);
});
