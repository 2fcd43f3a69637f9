import type { Mutant } from '../../../support/mutants.ts';

const suite = 'test/services/stream/embedded/files.test.ts';

/** Mutants that make the embedded engine lose records in a crash, return wrong records, or keep erased records. */
export const embeddedStreamMutants: readonly Mutant[] = [
  {
    name: 'encrypts two appends of a command with the same nonces',
    suite: 'test/services/stream/embedded/encryption.test.ts',
    file: 'services/stream/embedded/state.ts',
    find: 'reserved.first + first',
    replace: 'reserved.first',
  },
  {
    name: 'replaces a data key when a request is repeated',
    suite: 'test/services/stream/embedded/encryption.test.ts',
    file: 'services/stream/embedded/data-keys.ts',
    find: 'if (!this.has(label)) ',
    replace: '',
  },
  {
    name: 'stores a snapshot before its files are synced',
    suite,
    file: 'services/stream/embedded/disk.ts',
    find: 'this.#files.sync(names)',
    replace: 'this.#files.sync([])',
  },
  {
    name: 'deletes a file that the last snapshot references',
    suite: 'test/services/stream/embedded/machine.test.ts',
    file: 'services/stream/embedded/machine.ts',
    find: 'droppedFiles.splice(0, this.#deletableCount)',
    replace: 'droppedFiles.splice(0)',
  },
  {
    name: 'trusts files that were being fetched at a crash',
    suite: 'test/services/stream/embedded/machine.test.ts',
    file: 'services/stream/embedded/machine.ts',
    find: '(isSynced ? to : from)',
    replace: 'to',
  },
  {
    name: 'keeps records that were erased while the member was down',
    suite: 'test/services/stream/embedded/machine.test.ts',
    file: 'services/stream/embedded/machine.ts',
    find: 'erasedAfter(this.#erasedUpTo)',
    replace: 'erasedAfter(index)',
  },
  {
    name: 'returns a record whose body is damaged',
    suite,
    file: 'services/stream/embedded/read.ts',
    find: 'frame.offset !== next || !frame.hasValidBody()',
    replace: 'frame.offset !== next',
  },
  {
    name: 'does not finish an erasure that file damage interrupted',
    suite: 'test/services/stream/embedded/repairs.test.ts',
    file: 'services/stream/embedded/repairs.ts',
    find: 'await this.#reapplyRemovals(changed);',
    replace: '',
  },
  {
    name: 'skips damaged records in a search by time',
    suite: 'test/services/stream/embedded/repairs.test.ts',
    file: 'services/stream/embedded/partition.ts',
    find: 'intactTo < found.position &&',
    replace: 'false &&',
  },
  {
    name: 'verifies only record headers',
    suite: 'test/services/stream/embedded/repairs.test.ts',
    file: 'storage/record-files.ts',
    find: 'hasValidChecksum(bytes, body, end, BODY_SEED)',
    replace: 'true',
  },
];
