import type { Mutant } from '../../mutants.js';

const [statements, orm] = ['test/io/sql/statements.test.ts', 'test/io/sql/orm-connection.test.ts'];

/** Bugs of transactions that go on after their end. */
export const sqlMutants: readonly Mutant[] = [
  {
    name: 'a connection returns to the pool during a statement',
    suite: 'test/io/sql/share.test.ts',
    file: 'io/sql/share.ts',
    find: 'loan.release(true);',
    replace: 'loan.release(false);',
  },
  {
    name: 'other calls take the slot of renewals',
    suite: 'test/io/sql/share.test.ts',
    file: 'io/sql/slots.ts',
    find: 'this.#size - 1',
    replace: 'this.#size',
  },
  {
    name: 'a tenant gets tables in front of the visible ones',
    suite: 'test/io/sql/locate.test.ts',
    file: 'io/sql/locate.ts',
    find: '(switched === true && !isChosen) || ',
    replace: '',
  },
  {
    name: 'tables of a later format are prepared for use',
    suite: 'test/io/sql/on-sqlite.test.ts',
    file: 'io/sql/format.ts',
    find: 'await checkFormat(database, schema);',
    replace: '',
  },
  {
    name: 'statements are on their way when the server ends the transaction',
    suite: statements,
    file: 'io/sql/statements.ts',
    find: 'this.#running.size === 0 ? run() : this.#last.then(run, run)',
    replace: 'run()',
  },
  {
    name: 'work that has committed a part runs again',
    suite: statements,
    file: 'io/sql/database.ts',
    find: ', () => statements?.isDivided !== true',
    replace: '',
  },
  {
    name: 'an ORM goes on after SQLite has rolled back',
    suite: orm,
    file: 'io/sql/orm-connection.ts',
    find: 'if (hasEnded())',
    replace: 'if (false)',
  },
  {
    name: 'a read hides the failed COMMIT of an earlier write',
    suite: 'test/io/sql/database.test.ts',
    file: 'io/sql/database.ts',
    find: 'hasWritten ||= !',
    replace: 'hasWritten = !',
  },
  {
    name: 'the clock of MySQL follows the zone of the session',
    suite: 'test/io/sql/statements.test.ts',
    file: 'io/sql/time.ts',
    find: 'UTC_TIMESTAMP(6)',
    replace: 'CURRENT_TIMESTAMP(6)',
  },
];
