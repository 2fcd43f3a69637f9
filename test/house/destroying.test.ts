/* Who may destroy data? The user, by an order. Each row puts a part where it could do so unasked. */
import { describe, expect, it } from 'vitest';
import { afterMistake, protocols, type Mistake } from '../replication/log/lost-commits.js';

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
