import type { Mutant } from '../../mutants.js';

export const cliMutants: readonly Mutant[] = [
  {
    name: 'kv get takes an empty value for a missing key',
    suite: 'test/tools/cli/store-commands.test.ts',
    file: 'tools/cli/store/keys.ts',
    find: 'return entry === null ? 1 : 0;',
    replace: 'return entry?.text ? 0 : 1;',
  },
  {
    name: 'a restore that fails deletes what was in its target',
    suite: 'test/tools/cli/journal-commands.test.ts',
    file: 'tools/cli/journal.ts',
    find: 'if (names.length > 0) throw',
    replace: 'if (names.length > 1) throw',
  },
  {
    name: 'a transaction is ended by hand at one node only',
    suite: 'test/tools/cli/transaction-nodes.test.ts',
    file: 'tools/cli/transactions/nodes.ts',
    find: '{ inDoubt }] of found) {',
    replace: '{ inDoubt }] of [...found].slice(0, 1)) {',
  },
];
