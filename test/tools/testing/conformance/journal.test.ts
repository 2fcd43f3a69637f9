import { describe } from 'vitest';
import { seededRandom } from '../../../../src/entries/core.ts';
import { EncryptedJournal } from '../../../../src/entries/storage/encrypted.ts';
import { openFileJournal, type FileJournal } from '../../../../src/entries/storage/file.ts';
import { MemoryJournal, MemoryStore } from '../../../../src/entries/storage/memory.ts';
import { journalCases, type JournalPlace } from '../../../../src/entries/testing.ts';
import { ForgetfulFileLayer } from '../../../storage/forgetful-file-layer.ts';
import { FIRST_SEED, isThorough, seedsFor } from '../../../support/budget.ts';
import { runCases } from './run-cases.ts';

const OWNER = { cluster: 'cluster', node: 'node' };

/** `crash` cuts the power at the next disk operation. Later operations of the crashed process have no effect. */
function forgetfulDisk(seed: number): JournalPlace {
  const fileLayer = new ForgetfulFileLayer(seededRandom(seed));
  let journal: FileJournal | undefined;
  return {
    open: async () => (journal = await openFileJournal({ ...OWNER, directory: '/journal', fileLayer })),
    async crash() {
      fileLayer.fault = { kind: 'crash', at: fileLayer.operations + 1 };
      await journal?.close().catch(() => {});
      fileLayer.powerLoss();
    },
  };
}

/** Skips the case with the largest records in quick runs, because the system tests cover it on a real disk. */
const casesOf: typeof journalCases = (...setup) =>
  journalCases(...setup).filter(({ name }) => isThorough || !name.includes('records of a megabyte'));

describe('the memory journal', () => {
  const createFixture = (): JournalPlace => {
    const store = new MemoryStore();
    return { open: () => new MemoryJournal({ store }) };
  };
  runCases(casesOf({ place: createFixture }, { persistent: true, exclusive: false, crashes: false }));
});

describe('an encrypted journal', () => {
  const createFixture = (): JournalPlace => {
    const store = new MemoryStore();
    return { open: () => new EncryptedJournal(new MemoryJournal({ store }), { keys: [new Uint8Array(32)] }) };
  };
  runCases(casesOf({ place: createFixture }, { persistent: true, exclusive: false, crashes: false }));
});

describe.each(seedsFor(1, 5))('the file journal on a disk that loses unsynced writes, seed %i', (seed) => {
  const createFixture = (): JournalPlace => forgetfulDisk(seed);
  const cases = casesOf({ place: createFixture }, { persistent: true, exclusive: true, crashes: true });
  runCases(seed === FIRST_SEED ? cases : cases.filter(({ name }) => name.includes('power')));
});
