import type { Mutant } from '../../mutants.js';

export const cliMutants: readonly Mutant[] = [
  {
    name: 'kv get takes an empty value for a missing key',
    suite: 'test/tools/cli/store-commands.test.ts',
    file: 'tools/cli/store/keys.ts',
    find: 'return entry === null ? 1 : 0;',
    replace: 'return entry?.text ? 0 : 1;',
  },
];
