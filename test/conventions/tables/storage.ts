import { join } from 'node:path';
import { decryptReplay, EncryptedJournal } from '../../../src/entries/storage/encrypted.ts';
import {
  backupFileJournal,
  backUpRegularly,
  openFileJournal,
  openJournalBackup,
} from '../../../src/entries/storage/file.ts';
import { MemoryJournal } from '../../../src/entries/storage/memory.ts';
import type { RowFixture, Tables } from '../table.ts';

const waits = {
  read: 'it waits only for the disk, which keeps the process alive; the conformance kit tries its signal',
};
/** Omits `keys` when its misspelling is tested, because a correction is suggested only for a missing option. */
const withKeys = (more: object) => ({ ...(!('keysx' in more) && { keys: [new Uint8Array(32)] }), ...more }) as never;
const openJournal = (more: object, { folder }: RowFixture) =>
  openFileJournal({ directory: folder(), cluster: 'test', node: 'a', ...more });

/** Starts regular backups of a journal that does not exist. */
function backUpMissingJournal(more: object, { folder, keep }: RowFixture): void {
  const controller = new AbortController();
  const paths = { directory: join(folder(), 'missing'), target: folder() };
  const running = backUpRegularly({ ...paths, everyMs: 3_600_000, signal: controller.signal, ...more });
  keep({ close: () => (controller.abort(), running) });
}

export default {
  'quorate/storage/memory': {
    plain: `MemoryStore`,
    rows: { MemoryJournal: { make: (more) => new MemoryJournal(more), waits: { read: 'it answers at once' } } },
  },
  'quorate/storage/file': {
    plain: `JournalError backupFileJournal inspectFileJournal`,
    rows: {
      openFileJournal: { make: openJournal, waits },
      openJournalBackup: {
        async make(more, fixture) {
          const [{ directory }, target] = [fixture.keep(await openJournal(more, fixture)), fixture.folder()];
          await backupFileJournal(directory, target);
          return openJournalBackup(target);
        },
      },
      backUpRegularly: {
        make: (more, fixture) => backUpMissingJournal({ ...more, signal: AbortSignal.abort() }, fixture),
        waits: { call: 'its signal is the regular end, so it resolves; see regular-backups.test.ts' },
        fails: backUpMissingJournal,
      },
    },
  },
  'quorate/storage/encrypted': {
    plain: `keyId readKeyFile`,
    rows: {
      decryptReplay: { make: (more) => decryptReplay(new MemoryJournal(), withKeys(more)), protects: ['keys'] },
      EncryptedJournal: {
        make: (more) => new EncryptedJournal(new MemoryJournal(), withKeys(more)),
        protects: ['keys'],
        waits,
      },
    },
  },
} satisfies Tables;
