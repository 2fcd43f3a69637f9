import { describe, expect, it } from 'vitest';
import type { SyncPurpose } from '../../src/entries/storage/file.ts';
import { budget, seedsFor } from '../support/budget.ts';
import { crashRun } from './crash-run.ts';

/** Every sync purpose. The type causes a compile error until a new purpose is listed here, and thus tested. */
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
/** The maximum number of seeds to try when looking for a history that needs a given sync. A few usually suffice. */
const MAX_SEEDS = 300;

describe('a file journal on a disk that loses unsynced writes', () => {
  it(`keeps acknowledged writes through ${SEEDS.length} histories of crashes and faults`, async () => {
    for (const seed of SEEDS) {
      await crashRun({ seed }).catch((cause: unknown) => {
        throw new Error(`seed ${seed}: ${(cause as Error).message}`, { cause });
      });
    }
  });

  it.each(SEEDS)('keeps acknowledged writes while it erases the records of old keys (seed %i)', (seed) =>
    crashRun({ seed, changesKeys: true }),
  );

  it.each(budget<SyncPurpose[]>(['stub-file'], Object.keys(PURPOSES) as SyncPurpose[]))(
    'fails the crash test if the %s sync is skipped',
    async (ignored) => {
      let failingSeed = 0;
      for (let seed = 1; seed <= MAX_SEEDS && failingSeed === 0; seed += 1) {
        await crashRun({ seed, ignored }).catch(() => (failingSeed = seed));
      }
      expect(failingSeed, `no seed up to ${MAX_SEEDS} needs this sync`).toBeGreaterThan(0);
    },
  );
});
