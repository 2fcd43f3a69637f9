import type { Mutant } from '../../mutants.js';

export const cliMutants: readonly Mutant[] = [
  {
    name: 'jobs check passes with a problem',
    suite: 'test/tools/jobs-on-call.system.test.ts',
    file: 'tools/cli/jobs/run.ts',
    find: 'problems.length > 0 ? 1 : 0',
    replace: 'problems.length > 1 ? 1 : 0',
  },
  {
    name: 'jobs clear deletes waiting jobs whatever the state',
    suite: 'test/tools/jobs-on-call.system.test.ts',
    file: 'tools/cli/jobs/run.ts',
    find: 'queue.clear(action.state)',
    replace: 'queue.clear()',
  },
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
  {
    name: 'a backup is forced beside a primary that answers',
    suite: 'test/tools/cli/groups.test.ts',
    file: 'tools/cli/store/promote.ts',
    find: '(force && status.leader === id)',
    replace: 'force',
  },
  {
    name: 'a command guesses among several groups',
    suite: 'test/tools/cli/groups.test.ts',
    file: 'tools/cli/store/groups.ts',
    find: 'fitting.length === 1',
    replace: 'fitting.length >= 1',
  },
  {
    name: 'a member starts on the directory of another part',
    suite: 'test/house/own-data.system.test.ts',
    file: 'replication/state/node/own-directory.ts',
    find: 'label.part === own.part',
    replace: 'true',
  },
];
