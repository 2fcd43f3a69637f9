import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/app/embedded/member.test.ts';

/** Bugs by which one part of an application harms another. */
export const embeddedAppMutants: readonly Mutant[] = [
  {
    name: "stops jobs while the user's state has another version",
    suite,
    file: 'replication/state/machine.ts',
    find: 'return !isOfPart(name);',
    replace: 'return true;',
  },
  {
    name: 'keeps half of a refused job',
    suite,
    file: 'replication/state/change-log.ts',
    find: 'undo(this.#notes, begun, this.#noted);',
    replace: '',
  },
  {
    name: 'takes members without a state for a rollback',
    suite,
    file: 'replication/state/versions.ts',
    find: '.version !== NO_STATE);',
    replace: '.version >= NO_STATE);',
  },
];
