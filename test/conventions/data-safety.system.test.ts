/*
 * Only an explicit user command may destroy data. Each case creates a situation in which a component might do so on its
 * own.
 */
import { describe, expect, it } from 'vitest';
import { runDataLossScenario, protocols, type DataLossScenario } from '../host/log/lost-commits.ts';
import { KEY, startSynchronous } from '../services/primary-backup/node-cluster.ts';

describe.each(protocols)('data safety of %s', (_, open) => {
  it.each<[string, DataLossScenario]>([
    ['a leader restored from an old copy', {}],
    ['a leader elected with a truncated journal', { keeps: 0.5, goodIsLeader: true }],
    ['a snapshot that omits them', { meanwhile: [9, 'snapshot'] }],
  ])('keeps committed entries on disk and reports `journal-diverged` after %s', async (_, mistake) => {
    const failures = ['journal-diverged', 'journal-diverged'];
    expect(await runDataLossScenario(open, mistake)).toEqual({ isKept: false, isOnDisk: true, failures });
  });
});

it('a former primary keeps its committed entries when the coordination store is rolled back', async () => {
  const { scene, cluster } = await startSynchronous();
  const old = await scene.store.get(KEY);
  await cluster.stop('b');
  await scene.write('a', 'one', 'two', 'three');
  const { lastIndex } = scene.node('a').status();
  await cluster.stop('a');
  await scene.store.put(KEY, old!.text);
  await cluster.start('b');
  await scene.untilLeads('b', ['b']);
  const { node } = await cluster.start('a');
  await cluster.run(50);
  expect(node.status()).toMatchObject({ lastIndex, failed: { cause: { code: 'journal-diverged' } } });
});
