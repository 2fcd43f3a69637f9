import type { Mutant } from '../../support/mutants.ts';

const at = 'test/services/transaction/at/on-sqlite.test.ts';
const logic = 'test/services/transaction/at/on-sqlite.system.test.ts';
const held = 'test/services/transaction/held/branches.test.ts';
const xa = 'test/services/transaction/xa/branches.test.ts';

/** Mutants for database branches: XA, undo images (AT), and transactions that are held open (LCN). */
export const branchesMutants: readonly Mutant[] = [
  {
    name: 'XA: a branch that was rolled back can be prepared again',
    suite: xa,
    file: 'services/transaction/finish.ts',
    find: "if (decision === 'commit') return;",
    replace: 'return;',
  },
  {
    name: 'XA: recovery ends branches whose coordinator is only slow',
    suite: xa,
    file: 'services/transaction/xa/branches.ts',
    find: 'if (found.ageMs < (isOurs ? olderThanMs : orphanAfterMs)) continue;',
    replace: '',
  },
  {
    name: 'XA: recovery rolls back undecided branches',
    suite: xa,
    file: 'services/transaction/xa/branches.ts',
    find: "if (decision === 'open') return { ...found, state: 'open' };",
    replace: '',
  },
  {
    name: 'XA: recovery ends branches of other coordinators',
    suite: xa,
    file: 'services/transaction/xa/branches.ts',
    find: 'const isOurs = found.coordinator === this.#coordinator;',
    replace: 'const isOurs = true;',
  },
  {
    name: 'XA: a branch that is gone counts as committed',
    suite: xa,
    file: 'services/transaction/finish.ts',
    find: "if (verdict === null || verdict === 'repeated') return verdict !== null;",
    replace: 'return verdict !== null;',
  },
  {
    name: 'XA: PREPARE counts as done when PostgreSQL has rolled back',
    suite: 'test/services/transaction/xa/branches.system.test.ts',
    file: 'services/transaction/xa/postgres.ts',
    find: 'if (found.length > 0) return;',
    replace: 'return;',
  },
  {
    name: "XA: MariaDB's OK to an XA COMMIT from another connection is trusted",
    suite: 'test/services/transaction/xa/pinned-connections.system.test.ts',
    file: 'services/transaction/xa/mysql.ts',
    find: "return isOwn || decision === 'abort' ||",
    replace: 'return true ||',
  },
  {
    name: 'a branch runs even though its cancel arrived first',
    suite: xa,
    file: 'services/transaction/finish.ts',
    find: "tryEnterFence(fence, cancel, ['empty'])",
    replace: 'tryEnterFence(fence, cancel, [])',
  },
  {
    name: 'changes that triggers make during an undo are not reverted',
    suite: logic,
    file: 'services/transaction/at/undo.ts',
    find: 'if (repairs.length === 0) return;',
    replace: 'return;',
  },
  {
    name: 'an undo overwrites later changes by other writers',
    suite: at,
    file: 'services/transaction/at/changes.ts',
    find: 'if (changed === undefined) return [];',
    replace: 'return [];',
  },
  {
    name: 'other writers can change rows that may still be undone',
    suite: 'test/services/transaction/at/on-servers.system.test.ts',
    file: 'services/transaction/at/dialects/postgres.ts',
    find: 'IF holder <> tx THEN RAISE',
    replace: 'IF FALSE THEN RAISE',
  },
  {
    name: 'work is done after the branch was rolled back',
    suite: at,
    file: 'services/transaction/at/branches.ts',
    find: "if (verdict !== 'late') return result as Result;",
    replace: 'return result as Result;',
  },
  {
    name: 'an undo mistakes a hidden row for a deleted row',
    suite: 'test/services/transaction/at/on-servers.system.test.ts',
    file: 'services/transaction/at/changes.ts',
    find: 'mayBeHidden || removedKeys.has(key)',
    replace: 'removedKeys.has(key)',
  },
  {
    name: 'a held branch that misses the commit decision rolls back',
    suite: held,
    file: 'services/transaction/held/branches.ts',
    find: "held.end(decision === 'open' ? 'abort' : decision)",
    replace: "held.end('abort')",
  },
  {
    name: 'held branches take all connections of the pool',
    suite: held,
    file: 'services/transaction/held/slots.ts',
    find: ' && this.#holdersOf(pool).length < pool.maxOpen',
    replace: '',
  },
  {
    name: 'an undo changes rows that share a part of the key',
    suite: at,
    file: 'services/transaction/at/fragments.ts',
    find: "columns.map(format).join(' AND ')",
    replace: "columns.map(format).join(' OR ')",
  },
  {
    name: 'ending a branch unlocks the rows of other transactions',
    suite: at,
    file: 'services/transaction/at/log.ts',
    find: '(name)} WHERE transaction_id = $1 AND branch = $2',
    replace: '(name)} WHERE transaction_id = $1 OR branch = $2',
  },
  {
    name: 'a change of case is not undone in a column that ignores case',
    suite: at,
    file: 'services/transaction/at/dialects/sqlite.ts',
    find: ' COLLATE BINARY IS ',
    replace: ' IS ',
  },
  {
    name: 'an undo does not look for lost triggers',
    suite: 'test/services/transaction/at/schema-watch.test.ts',
    file: 'services/transaction/at/schema-watch.ts',
    find: 'warnings.push(...(await this.#lostTriggers(query)));',
    replace: '',
  },
];
