import type { Tables } from '../table.js';

export default {
  'quorate/storage/memory': {
    plain: `MemoryStore`,
    rows: {},
  },
  'quorate/storage/file': {
    plain: `JournalError backupFileJournal inspectFileJournal`,
    rows: {},
  },
  'quorate/storage/encrypted': {
    plain: `keyId readKeyFile`,
    rows: {},
  },
} satisfies Tables;
