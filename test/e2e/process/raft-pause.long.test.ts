import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { KvClients } from './kv-clients.ts';
import { kvClusters } from './kv-cluster.ts';
import { pause } from './pause.ts';

const startKvCluster = kvClusters();

it('a leader paused by SIGSTOP is replaced, then resumes as a follower with no stale reads', async () => {
  const cluster = await startKvCluster(await temporaryDirectory());
  const clients = await KvClients.open(cluster.addresses);
  onTestFinished(() => clients.close());
  const old = await clients.leaderAfter(0);
  await clients.waitForPuts(50);

  const resume = await pause(cluster.pids[old.node]!);
  onTestFinished(resume);
  const next = await clients.leaderAfter(old.term);
  expect(next.node).not.toBe(old.node);
  await clients.waitForPuts(50);
  // The latest of these reads started after puts that the new leader has acknowledged.
  const waiting = clients.pendingReads(old.node);
  expect(waiting.length).toBeGreaterThan(20);
  await resume();
  await Promise.all(waiting);
  await clients.follower(old.node, next);
  await clients.waitForPuts(50);

  const { linearizable, checked } = await clients.finish();
  expect({ linearizable, enough: checked > 200 }).toEqual({ linearizable: true, enough: true });
});
