/* Who may destroy data? The user, by an order. Each row puts a part where it could do so unasked. */
import { describe, expect, it } from 'vitest';
import { afterMistake, protocols, type Mistake } from '../replication/log/lost-commits.js';
import { KEY, startSynchronous } from '../services/primary-backup/node-cluster.js';

describe.each(protocols)('committed entries of %s', (_, open) => {
  it.each<[string, Mistake]>([
    ['a leader on an old copy', {}],
    ['a leader elected with a cut file', { keeps: 0.5, goodIsLeader: true }],
    ['a snapshot that lacks them', { meanwhile: [9, 'snapshot'] }],
  ])('outlast %s, which is reported at each start', async (_, mistake) => {
    const failures = ['journal-diverged', 'journal-diverged'];
    expect(await afterMistake(open, mistake)).toEqual({ isKept: false, isOnDisk: true, failures });
  });
});

it('committed entries of a primary outlast a store that goes back', async () => {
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
