import { describe, expect, it } from 'vitest';
import type { SyncPurpose } from '../../../src/entries/storage/file.js';
import { budget, seedsFor } from '../../support/budget.js';
import { crashRun } from './crash-run.js';

/** All purposes: the type makes a new one fail to compile until it is listed here, and so tested. */
const PURPOSES: Readonly<Record<SyncPurpose, true>> = {
  'journal-parent': true,
  'metadata-file': true,
  'recovered-directory': true,
  'recovered-tail': true,
  'segment-data': true,
  'segment-directory': true,
  'checkpoint-file': true,
  'checkpoint-directory': true,
  'stub-file': true,
  'stub-directory': true,
};
const SEEDS = seedsFor(5, 300);
/** How many histories are searched for one that needs a sync; most need a few. */
const MOST_SEEDS = 300;

describe('a file journal on a disk that forgets what was not synced', () => {
  it(`keeps what it acknowledged through ${SEEDS.length} histories of crashes and faults`, async () => {
    for (const seed of SEEDS) {
      await crashRun({ seed }).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause });
      });
    }
  });

  it.each(budget<SyncPurpose[]>(['stub-file'], Object.keys(PURPOSES) as SyncPurpose[]))(
    'loses something without the sync %s',
    async (ignored) => {
      let harmed = 0;
      for (let seed = 1; seed <= MOST_SEEDS && harmed === 0; seed += 1) {
        await crashRun({ seed, ignored }).catch(() => (harmed = seed));
      }
      expect(harmed, `no seed up to ${MOST_SEEDS} needs this sync`).toBeGreaterThan(0);
    },
  );
});
