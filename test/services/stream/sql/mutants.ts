import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/stream/sql/sqlite.test.ts';
const folder = 'services/stream/sql';

/** Bugs of streams in tables. */
export const sqlStreamMutants: readonly Mutant[] = [
  {
    name: 'a key looks new when the row of its version is deleted',
    suite: 'test/services/stream/events/on-sqlite.test.ts',
    file: `${folder}/reads.ts`,
    find: 'one.offset >= 0 && one.version! > version',
    replace: 'false',
  },
  {
    name: 'an append overtakes one that waits for a held key',
    suite: 'test/services/stream/sql/engine.test.ts',
    file: `${folder}/held-keys.ts`,
    find: 'mayBePassed !== true',
    replace: 'false',
  },
  {
    name: 'an append passes records that were committed before it',
    suite,
    file: `${folder}/append.ts`,
    find: 'await locked.placeAll();',
    replace: 'await locked.placePending();',
  },
  {
    name: 'a trim forgets ids at once',
    suite,
    file: `${folder}/removal.ts`,
    find: '< locked.now - KNOWN_MS;',
    replace: '<= locked.now;',
  },
  {
    name: 'only the first key of an append is checked for erasure',
    suite: 'test/services/stream/sql/on-sqlite.test.ts',
    file: 'services/stream/sql/append.ts',
    find: 'fresh.find((record) => this.#versionOf(lineOf(part, record.key!)) === ERASED)',
    replace: 'fresh.find(() => this.#versionOf(lineOf(part, key)) === ERASED)',
  },
];
