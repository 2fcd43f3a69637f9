import { describe, expect, it } from 'vitest';
import { seededRandom } from '../../../src/entries/core.ts';
import { seedsFor } from '../../support/budget.ts';
import { line } from '../../support/log-cluster.ts';
import { KEY, startSynchronous } from './node-cluster.ts';

/**
 * Members that stop, start, write and take snapshots at random. They are full nodes, because the node, not the machine,
 * records commits.
 */
async function startRun(seed: number) {
  const random = seededRandom(seed);
  const pick = <T>(choices: readonly T[]): T => choices[Math.floor(random() * choices.length)]!;
  const ids = Array.from(pick(['ab', 'abc']));
  const { scene, cluster } = await startSynchronous({
    ids,
    seed,
    acks: pick(['all', 'all', 1] as const),
    failover: pick(['automatic', 'automatic', 'manual'] as const),
    snapshotEveryEntries: pick([4, 1000]),
    trailingEntries: 0,
  });
  let written = 0;
  const primaries = (): string[] => [...cluster.running.keys()].filter((id) => scene.node(id).status().leader === id);
  async function work(): Promise<void> {
    await cluster.run(pick([0, 400, 400]));
    for (const id of primaries()) {
      const lines = Array.from({ length: pick([1, 3, 9]) }, () => line(`line ${++written}`));
      void Promise.allSettled(lines.map((command) => scene.node(id).propose(command)));
    }
    await cluster.run(30);
  }
  return { scene, cluster, ids, one: pick, primaries, work };
}

describe.each(['record', 'journal'])('when an operator restores an old %s', (mistake) => {
  it.each(seedsFor(2, 100))('no applied write is lost without an error report (seed %i)', async (seed) => {
    const { scene, cluster, ids, one: pick, primaries, work } = await startRun(seed);
    const victim = mistake === 'journal' ? pick(ids) : null;
    const journal = await scene.copyOf(victim ?? 'a');
    const record = await scene.store.get(KEY);
    const applied = new Set<string>();
    const stop = (id: string): Promise<void> => {
      if (id !== victim) for (const text of scene.lines(id)) applied.add(text);
      return cluster.stop(id);
    };
    for (let step = 0; step < 4; step++) {
      const id = pick(ids);
      await (cluster.running.has(id) ? stop(id) : cluster.start(id));
      await work();
    }
    for (const id of [...cluster.running.keys()]) await stop(id);
    expect(scene.errors).toEqual([]);

    if (mistake === 'record') await scene.store.put(KEY, record!.text);
    while (cluster.running.size < ids.length) {
      const id = pick(ids.filter((other) => !cluster.running.has(other)));
      await cluster.start(id, id === victim ? { journal } : {});
      await work();
    }
    await cluster.run(800);

    const statuses = ids.map((id) => scene.node(id).status());
    if (primaries().length === 0) expect(statuses.flatMap(({ problems }) => problems)).not.toEqual([]);
    const lost = primaries().flatMap((id) => [...applied].filter((text) => !scene.lines(id).includes(text)));
    if (lost.length > 0) expect(scene.errors).toContainEqual(expect.objectContaining({ code: 'journal-diverged' }));
  });
});
