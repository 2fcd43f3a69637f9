import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { PendingReads } from '../../../src/host/log/pending-reads.ts';

function openReads() {
  const clock = new VirtualClock();
  let id = 0;
  const reads = new PendingReads({ clock, timeoutMs: 100, maxPendingReads: 3, nextId: () => ++id, submit() {} });
  const ended: unknown[] = [];
  /** Starts a read that waits for `index`. The applied index is 10. */
  const begin = (index: number, how = 'read'): void => {
    (how === 'read' ? reads.read() : reads.reached(index, 10)).then(
      () => ended.push(index),
      ({ code }: { code: string }) => ended.push(code),
    );
    if (how === 'read') reads.readable(id, index, 10);
  };
  const apply = async (index: number): Promise<unknown[]> => {
    reads.applied(index);
    await clock.run(0);
    return ended.splice(0);
  };
  return { clock, begin, apply };
}

it.each(['read', 'reached'])('%s resolves when its own index is applied, and no sooner', async (how) => {
  const { begin, apply } = openReads();
  for (const index of [10, 14, 11, 13]) begin(index, how);
  expect([await apply(10), await apply(12), await apply(14)]).toEqual([[10], [11], [13, 14]]);
});

it('timed-out reads no longer count towards `maxPendingReads`, while pending reads do', async () => {
  const { clock, begin, apply } = openReads();
  for (let count = 0; count < 5; count++) {
    begin(20);
    await clock.run(100);
  }
  expect(await apply(10)).toEqual(Array(5).fill('timeout'));
  for (const index of [11, 12, 13, 14]) begin(index);
  expect(await apply(20)).toEqual(['overloaded', 11, 12, 13]);
});
