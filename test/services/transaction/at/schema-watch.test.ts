import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import type { Change } from '../../../../src/services/transaction/at/changes.ts';
import { mysql } from '../../../../src/services/transaction/at/dialects/mysql.ts';
import type { Installer } from '../../../../src/services/transaction/at/installer.ts';
import { parseName, type TableName } from '../../../../src/services/transaction/at/names.ts';
import { SchemaWatch } from '../../../../src/services/transaction/at/schema-watch.ts';
import { driverError, scriptedDatabase } from '../scripted-database.ts';

const tables = ['x', 'y', 'z'].map((text) => parseName('mysql', text));

function start(lost: TableName[] | null = []) {
  const { database, query, clock } = scriptedDatabase('mysql');
  const seen = tables.map(({ table }) => ({ table, version: '1', isWritten: true }));
  const outdated = new Set<string>();
  const cascading = new Set<string>();
  const installer = {
    review: vi.fn(async (_: unknown, name: TableName) => ({
      outdated: outdated.has(name.table) ? [name] : [],
      problems: [],
    })),
    update: vi.fn(async ({ table }: TableName) => outdated.delete(table)),
    warnInexact: vi.fn(),
    warn: vi.fn(),
  };
  const dialect = {
    ...mysql,
    touchedTables: async () => seen,
    installedTables: async () => tables,
    withoutTriggers: async () => lost,
    unmetRequirement: async (_: unknown, { table }: TableName) =>
      cascading.has(table) ? 'without cascades' : undefined,
    hazards: async () => [],
    dependentTable: async (_: unknown, _table: unknown, seqs: readonly string[]) =>
      seqs.length > 0 ? 'notes' : undefined,
  };
  const watch = new SchemaWatch(database, dialect, installer as unknown as Installer);
  const run = () => watch.withCurrentTables(() => watch.check(query, { transaction: 't', branch: 'b' }));
  /** Checks the undo of a change of the row with key 1 in each table. */
  const undo = (newKey = '1') => {
    const changes = tables.map((table) => [{ table, old: { key: '1' }, new: { key: newKey } } as Change]);
    return watch.checkUndo(query, { transaction: 't', branch: 'b' }, changes);
  };
  return { cascading, undo, clock, seen, outdated, installer, watch, run };
}

it.each([{ version: '2' }, { isWritten: false }])(
  "when one table's metadata changes to %j, only that table is checked again",
  async (change) => {
    const { seen, installer, run } = start();
    await run();
    Object.assign(seen[2]!, change);
    await run();
    expect(installer.review.mock.calls.map(([, { table }]) => table)).toEqual(['x', 'y', 'z', 'z']);
  },
);

it('branches reinstall lost triggers and recheck all tables at most once a minute', async () => {
  const { clock, installer, run } = start(tables);
  for (const [ms, calls] of [
    [0, 3],
    [59_999, 3],
    [1, 6],
  ] as const) {
    await clock.run(ms);
    await run();
    expect([installer.update.mock.calls.length, installer.review.mock.calls.length]).toEqual([calls, calls]);
  }
});

it.each([driverError(1142), driverError(1205), new QuorateError('table-in-use', 'busy')])(
  'a branch fails if reinstalling its table fails with %s',
  async (error) => {
    const { outdated, installer, run } = start();
    outdated.add('y');
    installer.update.mockRejectedValue(error);
    await expect(run()).rejects.toBe(error);
  },
);

it('a branch is refused if its connection has a hazard, even on a table that was checked before', async () => {
  const { seen, run } = start();
  await run();
  Object.assign(seen[2]!, { hazard: 'triggers are off' });
  await expect(run()).rejects.toThrow('triggers are off');
});

it.each([
  ["too long for 'old_c'", 2, 0],
  ['no funds', 1, 2],
])('work that fails with "%s" on outdated tables runs %i times', async (message, runs, left) => {
  const { outdated, watch } = start();
  outdated.add('x').add('z');
  const work = vi.fn(() => Promise.reject(new Error(message)));
  await expect(watch.withCurrentTables(work)).rejects.toThrow(message);
  expect([work.mock.calls.length, outdated.size]).toEqual([runs, left]);
});

it('a branch does not retry after a missing-column error if its table cannot be installed', async () => {
  const { outdated, installer, watch } = start();
  outdated.add('x');
  installer.update.mockRejectedValue(driverError(1142));
  const work = vi.fn(() => Promise.reject(driverError(1054)));
  await expect(watch.withCurrentTables(work)).rejects.toThrow('1142');
  expect([work.mock.calls.length, installer.update.mock.calls.length]).toEqual([1, 1]);
});

it('a branch gives up on a table that stays outdated', async () => {
  const { outdated, installer, run } = start();
  outdated.add('x');
  installer.update.mockResolvedValue(true);
  await expect(run()).rejects.toThrow('x has changed');
});

it('an undo reports lost triggers, and the next branch installs them', async () => {
  const lost: TableName[] = [];
  const { installer, run, undo } = start(lost);
  await run();
  await undo('2');
  lost.push(...tables);
  await undo();
  expect(installer.warn.mock.calls).toEqual([[expect.stringMatching(/x has lost.*y has lost.*z has lost/)]]);
  await run();
  expect(installer.update).toHaveBeenCalledTimes(3);
});

it('an undo warns once for each schema in which it cannot see triggers', async () => {
  const { installer, watch, undo } = start(null);
  watch.include(parseName('mysql', 'far.x'));
  await undo();
  await undo();
  expect(installer.warn.mock.calls.flat()).toEqual([
    expect.stringContaining('on the database'),
    expect.stringContaining('on far'),
  ]);
});

it.each([
  ['2', 'rejected', 0],
  ['1', 'fulfilled', 1],
])('with a new cascade, the promise for undoing a key change from 1 to %s is %s', async (key, status, warnings) => {
  const { cascading, installer, run, undo } = start();
  await run();
  cascading.add('z');
  expect(await Promise.allSettled([undo(key)])).toMatchObject([{ status }]);
  expect(installer.warn).toHaveBeenCalledTimes(warnings);
  await run();
  expect(installer.review).toHaveBeenCalledTimes(6);
});

it('a failure to reinstall the triggers of one table does not skip the other tables', async () => {
  const { installer, run } = start(tables);
  installer.update.mockRejectedValueOnce(driverError(1142));
  await run();
  expect([installer.update.mock.calls.length, installer.warnInexact.mock.calls.length]).toEqual([3, 1]);
});

it.each([
  { where: 'PL/pgSQL function quorate_undo_x() line 3' },
  { where: 'PL/pgSQL function "quorate_undo_X"() line 3' },
  { message: 'too long for `new_c`' },
])('work on an outdated table is retried if the cause of its error has %j', async (fields) => {
  const { outdated, watch } = start();
  outdated.add('x');
  const cause = Object.assign(new Error('too long'), fields);
  const work = vi.fn(async () => 'done').mockRejectedValueOnce(new Error('query failed', { cause }));
  expect(await watch.withCurrentTables(work)).toBe('done');
});

it('a lock timeout inside an undo trigger reinstalls no table', async () => {
  const { outdated, installer, watch } = start();
  outdated.add('x');
  const error = Object.assign(driverError(1205), { where: 'quorate_undo_x()' });
  await expect(watch.withCurrentTables(() => Promise.reject(error))).rejects.toBe(error);
  expect(installer.update).not.toHaveBeenCalled();
});
