import { describe, expect, it, onTestFinished } from 'vitest';
import { inspect, type Parts } from '../../../src/entries/inspect.ts';
import { Metrics, primaryBackupMetrics } from '../../../src/entries/metrics.ts';
import { ask, bearer, command, TOKEN, type InspectionReply } from '../../tools/inspect/ask.ts';
import { startAsynchronous, startSynchronous } from './node-cluster.ts';

function inspectNode(node: Parts[string]) {
  const inspection = inspect({ node }, { token: TOKEN });
  onTestFinished(() => inspection.close());
  const view = async (): Promise<unknown> => (await ask(inspection, '/cluster', { headers: bearer })).json[0];
  return { inspection, view };
}

it('primaryBackupMetrics shows a backup that has dropped out of the in-sync set', async () => {
  const { scene, cluster } = await startSynchronous({ failover: 'manual' });
  const metrics = new Metrics();
  metrics.add(primaryBackupMetrics(scene.node('b')));
  const values = (): string[] =>
    metrics
      .render()
      .body.match(/(?<=^quorate_primary_backup_).*/gm)!
      .sort();
  expect(values()).toEqual(['copies 2', 'in_sync_members 2', 'is_in_sync 1']);
  cluster.isolate('b');
  await cluster.run(400);
  expect(values()).toEqual(['copies 1', 'in_sync_members 1', 'is_in_sync 0']);
});

describe('an inspection', () => {
  it('shows a warning when only one of two members is running', async () => {
    const { scene, cluster } = await startSynchronous();
    expect(await inspectNode(scene.node('a')).view()).toMatchObject({ level: 'well', mayFail: 1 });
    await cluster.stop('b');
    await scene.untilLeads('a', ['a']);
    const verdict = 'The cluster works without b, but stops if one more fails.';
    expect(await inspectNode(scene.node('a')).view()).toMatchObject({ level: 'warning', mayFail: 0, verdict });
  });

  it('warns of a store that does not answer', async () => {
    const { scene, cluster } = await startSynchronous();
    scene.link('a').fault = 'refused';
    await cluster.run(200);
    const verdict = expect.stringContaining('without its store') as unknown;
    expect(await inspectNode(scene.node('a')).view()).toMatchObject({ level: 'warning', mayFail: 0, verdict });
  });

  it.each([startSynchronous, startAsynchronous])('promotes a backup, which then passes /readyz: %$', async (start) => {
    const { scene, cluster } = await start({ failover: 'manual' });
    const { inspection } = inspectNode(scene.node('b'));
    await cluster.stop('a');
    const answered = async (asking: Promise<InspectionReply>): Promise<InspectionReply> => {
      let isAnswered = false;
      const answer = asking.finally(() => (isAnswered = true));
      // Reading a body needs real event-loop turns.
      while (!isAnswered) await new Promise(setImmediate).then(() => cluster.run(1));
      return answer;
    };
    expect((await answered(command(inspection, 'node/promote'))).json).toMatchObject({ outcome: 'done' });
    expect((await answered(ask(inspection, '/readyz'))).status).toBe(200);
  });
});
