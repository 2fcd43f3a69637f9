import { expect, expectTypeOf, it, vi } from 'vitest';
import { logEvents, Metrics, raftMetrics, type Collector, type MemberReading } from '../../../src/entries/metrics.ts';
import type { AsyncPrimaryBackupNode, PrimaryBackupNode } from '../../../src/entries/primary-backup.ts';
import type { RaftNode } from '../../../src/entries/raft.ts';
import { ZabNode, type ZabNodeOptions } from '../../../src/entries/zab.ts';
import { startLogCluster, write } from '../../support/log-cluster.ts';

const start = () => startLogCluster((options: ZabNodeOptions<string>) => ZabNode.open(options), {});

it('`raftMetrics` collects metrics from a `ZabNode`', async () => {
  const cluster = await start();
  const leader = await cluster.leader();
  await write(cluster, leader, 'one', 'two');
  const metrics = new Metrics();
  metrics.add(raftMetrics(leader));
  const lines = metrics.render().body.split('\n');
  expect(lines).toContain('quorate_raft_is_leader 1');
  expect(lines).toContain('quorate_raft_proposal_duration_seconds_count 2');
  expect(lines).toContain('quorate_metrics_errors_total 0');
});

it('`logEvents` logs the leader changes of a `ZabNode`', async () => {
  const cluster = await start();
  const log = vi.fn();
  logEvents(cluster.get('a').node, log);
  const { id } = await cluster.leader();
  expect(log).toHaveBeenLastCalledWith('info', 'leader changed', { leader: id });
});

it('the types of `raftMetrics` and `logEvents` accept both primary-backup and Raft nodes', () => {
  const observe = (node: PrimaryBackupNode | AsyncPrimaryBackupNode) => (logEvents(node, console), raftMetrics(node));
  expectTypeOf(observe).returns.toHaveProperty('metrics');
  expectTypeOf((node: RaftNode) => raftMetrics(node)).returns.toEqualTypeOf<Collector<MemberReading>>();
});
