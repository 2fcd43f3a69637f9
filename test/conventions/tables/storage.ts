import { join } from 'node:path';
import { decryptReplay, EncryptedJournal } from '../../../src/entries/storage/encrypted.js';
import {
  backupFileJournal,
  backUpRegularly,
  openFileJournal,
  openJournalBackup,
} from '../../../src/entries/storage/file.js';
import { MemoryJournal } from '../../../src/entries/storage/memory.js';
import type { Scene, Tables } from '../table.js';

const waits = {
  read: 'it waits only for the disk, which keeps the process alive; the conformance kit tries its signal',
};
/** Omits `keys` when its misspelling is tested, because a correction is suggested only for a missing option. */
const keys = (more: object) => ({ ...(!('keysx' in more) && { keys: [new Uint8Array(32)] }), ...more }) as never;
const file = (more: object, { folder }: Scene) =>
  openFileJournal({ directory: folder(), cluster: 'test', node: 'a', ...more });

/** Starts regular backups of a journal that does not exist. */
function backUpNothing(more: object, { folder, keep }: Scene): void {
  const controller = new AbortController();
  const places = { directory: join(folder(), 'missing'), target: folder() };
  const running = backUpRegularly({ ...places, everyMs: 3_600_000, signal: controller.signal, ...more });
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
      openFileJournal: { make: file, waits },
      openJournalBackup: {
        async make(more, scene) {
          const [{ directory }, target] = [scene.keep(await file(more, scene)), scene.folder()];
          await backupFileJournal(directory, target);
          return openJournalBackup(target);
        },
      },
      backUpRegularly: {
        make: (more, scene) => backUpNothing({ ...more, signal: AbortSignal.abort() }, scene),
        waits: { call: 'its signal is the regular end, so it resolves; see regular-backups.test.ts' },
        fails: backUpNothing,
      },
    },
  },
  'quorate/storage/encrypted': {
    plain: `keyId readKeyFile`,
    rows: {
      decryptReplay: { make: (more) => decryptReplay(new MemoryJournal(), keys(more)), protects: ['keys'] },
      EncryptedJournal: {
        make: (more) => new EncryptedJournal(new MemoryJournal(), keys(more)),
        protects: ['keys'],
        waits,
      },
    },
  },
} satisfies Tables;
