import type { Mutant } from '../../../mutants.js';

const [saga, coordinator, crashes] = ['saga', 'coordinator', 'crashes'].map(
  (name) => `test/services/transaction/coordinator/${name}.test.ts`,
) as [string, string, string];

const sharedWrites = 'test/services/transaction/store/shared-writes.test.ts';

/** Bugs that coordinators of sagas and TCC have had. */
export const coordinatorMutants: readonly Mutant[] = [
  {
    name: 'a step without an answer is not undone',
    suite: saga,
    file: 'services/transaction/coordinator/execution.ts',
    find: "hadNoEffect &&= isQuorateError(error) && error.outcome === 'failed';",
    replace: '',
  },
  {
    name: 'steps are undone in the order in which they were done',
    suite: saga,
    file: 'services/transaction/coordinator/run.ts',
    find: 'this.#execution.steps.filter(needsUndo).reverse()',
    replace: 'this.#execution.steps.filter(needsUndo)',
  },
  {
    name: 'steps are undone while others are under way',
    suite: saga,
    file: 'services/transaction/coordinator/run.ts',
    find: '    await this.#execution.endSteps(GRACE_MS);\n    return this.#undo(output);',
    replace: '    return this.#undo(output);',
  },
  {
    name: 'an undo that fails keeps others from being undone',
    suite: saga,
    file: 'services/transaction/coordinator/finish.ts',
    find: 'for (const turn of turns) await',
    replace: 'for (const turn of turns) if (problems.length === 0) await',
  },
  {
    name: 'steps are undone after the pivot',
    suite: saga,
    file: 'services/transaction/coordinator/execution.ts',
    find: "if (step.isPivot) await this.#ledger.write({ state: 'committing', steps });\n    else if",
    replace: 'if',
  },
  {
    name: 'the error of a step that was told to give up aborts the transaction',
    suite: coordinator,
    file: 'services/transaction/coordinator/execution.ts',
    find: 'if (signal.aborted) return STOPPED;',
    replace: '',
  },
  {
    name: 'a resumed run repeats steps whose results are stored',
    suite: coordinator,
    file: 'services/transaction/coordinator/execution.ts',
    find: 'if (stored !== undefined) return (result = replay(step, stored));',
    replace: '',
  },
  {
    name: 'reservations are confirmed before the decision is stored',
    suite: crashes,
    file: 'services/transaction/coordinator/run.ts',
    find: "if (steps.length === 0 || this.#ledger.state !== 'open')",
    replace: "if (steps.length < 9 || this.#ledger.state !== 'open')",
  },
  {
    name: 'after a crash only steps with a result are undone',
    suite: crashes,
    file: 'services/transaction/coordinator/execution.ts',
    find: "    step.effect = 'possible';\n    if (step.branch.recall === undefined) return STOPPED;",
    replace: '    if (step.branch.recall === undefined) return STOPPED;',
  },
  {
    name: 'another decision replaces the first one',
    suite: 'test/services/transaction/store/memory.test.ts',
    file: 'services/transaction/store/store.ts',
    find: "aborting: ['open', 'aborting'],",
    replace: "aborting: ['open', 'aborting', 'committing'],",
  },
  {
    name: 'an owner whose claim has ended still writes',
    suite: 'test/services/transaction/store/memory.test.ts',
    file: 'services/transaction/store/memory.ts',
    find: 'if (entry?.token !== token || !allows(entry, change)) return false;',
    replace: 'if (entry === undefined || !allows(entry, change)) return false;',
  },
  {
    name: 'an owner whose claim has ended still writes, together with others',
    suite: sharedWrites,
    file: 'services/transaction/store/bulk-writes.ts',
    find: " || Number(row['token']) !== token",
    replace: '',
  },
  {
    name: 'of two decisions that are written together the last one wins',
    suite: sharedWrites,
    file: 'services/transaction/store/bulk-writes.ts',
    find: 'const before = changed ?? ',
    replace: 'const before = ',
  },
  {
    name: 'a claim comes between the check of a token and its write',
    suite: sharedWrites,
    file: 'services/transaction/store/bulk-writes.ts',
    find: "'ORDER BY id FOR UPDATE'",
    replace: "''",
  },
  {
    name: 'a single write counts on autocommit in MariaDB',
    suite: sharedWrites,
    file: 'services/transaction/store/shared-writes.ts',
    find: "if (!isCommitted) await query('COMMIT');",
    replace: '',
  },
  {
    name: "a peer's not-leader aborts a saga",
    suite: 'test/services/transaction/coordinator/execution.test.ts',
    file: 'services/transaction/coordinator/errors.ts',
    find: "if (duration !== 'unsure') return duration === 'final';",
    replace: "if (duration !== 'unsure') return duration === 'final' || kind === 'not-yet';",
  },
  {
    name: 'an error that an ORM has wrapped is not read',
    suite: 'test/services/transaction/coordinator/execution.test.ts',
    file: 'io/sql/errors.ts',
    find: 'causes.slice(0, own + 1 || undefined)',
    replace: 'causes.slice(0, 1)',
  },
  {
    name: 'a write that the store refuses is given up in silence',
    suite: 'test/services/transaction/coordinator/execution.test.ts',
    file: 'services/transaction/coordinator/ledger.ts',
    find: '      this.unstored = { error };\n',
    replace: '',
  },
  {
    name: 'a call that waits for the store outlives its coordinator',
    suite: 'test/services/transaction/coordinator/execution.test.ts',
    file: 'services/transaction/coordinator/waiters.ts',
    find: '    this.#closed = error;\n',
    replace: '',
  },
  {
    name: 'a pivot that may have happened is given up when the time is over',
    suite: 'test/services/transaction/coordinator/execution.test.ts',
    file: 'services/transaction/coordinator/run.ts',
    find: 'if (!this.#execution.isAtPivot) return this.#abort',
    replace: 'return this.#abort',
  },
  {
    name: 'a transaction that SQLite refuses lets the process end',
    suite: 'test/services/transaction/sqlite.test.ts',
    file: 'io/sql/database.ts',
    find: 'clock: this.clock, random',
    replace: 'clock: { ...this.clock, after: (ms, call) => this.clock.after(ms, call) }, random',
  },
];
