import type { Mutant } from '../../../mutants.js';

const suite = 'test/services/jobs/sql/sqlite.system.test.ts';
const folder = 'services/jobs/sql';

/** Bugs of queues in tables. */
export const sqlJobsMutants: readonly Mutant[] = [
  {
    name: 'a claim that was given up takes jobs after its repeat',
    suite,
    file: `${folder}/claim.ts`,
    find: 'if (repeats.length > 0) return NONE;',
    replace: '',
  },
  {
    name: 'tokens stop growing at the limit of their column',
    suite,
    file: `${folder}/tokens.ts`,
    find: 'job.token < MAX_STORED',
    replace: 'job.token <= MAX_STORED',
  },
  {
    name: 'a job that a higher limit of its key has freed starts under a lower one',
    suite,
    file: `${folder}/claim.ts`,
    find: 'front !== undefined && front.started >= keyConcurrency',
    replace: 'false',
  },
  {
    name: 'a job that is retried at once loses its priority',
    suite: 'test/services/jobs/sql/conformance.test.ts',
    file: `${folder}/changes.ts`,
    find: 'stage === READY ? -entry.priority : 0',
    replace: '0',
  },
  {
    name: 'the end of a job leaves no note for its key',
    suite,
    file: `${folder}/changes.ts`,
    find: 'if (line !== null) notes.set(',
    replace: 'if (false) notes.set(',
  },
  {
    name: 'workers are woken before the transaction has committed',
    suite,
    file: `${folder}/sql-engine.ts`,
    find: 'afterCommit(query, () => this.#wakeFor(jobs));',
    replace: 'this.#wakeFor(jobs);',
  },
  {
    name: 'the sizes of a queue are lost when they are joined',
    suite,
    file: `${folder}/upkeep.ts`,
    find: "await session.insert('sizes', [{ queue, amount: size }]);",
    replace: '',
  },
  {
    name: 'a commit without an answer counts as failed',
    suite,
    file: 'io/sql/access.ts',
    find: "'commit-unknown')) return passing('unknown')",
    replace: "'commit-unknown')) return passing('failed')",
  },
];
