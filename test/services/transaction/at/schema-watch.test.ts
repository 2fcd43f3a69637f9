import { expect, it, vi } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.js';
import { mysql } from '../../../../src/services/transaction/at/dialects/mysql.js';
import type { Installer } from '../../../../src/services/transaction/at/installer.js';
import { parseName, type TableName } from '../../../../src/services/transaction/at/names.js';
import { SchemaWatch } from '../../../../src/services/transaction/at/schema-watch.js';
import { refusal, script } from '../script.js';

const tables = ['x', 'y', 'z'].map((text) => parseName('mysql', text));

function start(isStrict = false, lost: TableName[] = []) {
  const { database, query, clock } = script('mysql');
  const seen = tables.map(({ table }) => ({ table, version: '1', isWritten: true }));
  const outdated = new Set<string>();
  const installer = {
    review: vi.fn(async (_: unknown, name: TableName) => ({
      outdated: outdated.has(name.table) ? [name] : [],
      doubts: [],
    })),
    update: vi.fn(async ({ table }: TableName) => outdated.delete(table)),
    refuseOrWarn: vi.fn(),
    doubt: vi.fn(),
  };
  const dialect = {
    ...mysql,
    touched: async () => seen,
    installed: async () => tables,
    withoutTriggers: async () => lost,
  };
  const watch = new SchemaWatch(database, dialect, installer as unknown as Installer, isStrict);
  const run = () => watch.withCurrentTables(() => watch.check(query, { transaction: 't', branch: 'b' }));
  return { clock, seen, outdated, installer, watch, run };
}

it.each([{ version: '2' }, { isWritten: false }, { doubt: 'off' }])(
  'only the table that changes to %j is reviewed again',
  async (change) => {
    const { seen, installer, run } = start();
    await run();
    Object.assign(seen[2]!, change);
    await run();
    expect(installer.review.mock.calls.map(([, { table }]) => table)).toEqual(['x', 'y', 'z', 'z']);
  },
);

it('lost triggers are installed, and all tables reviewed, once a minute', async () => {
  const { clock, installer, run } = start(false, tables);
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

it.each([
  [true, refusal(1142), 'rejected', 0],
  [false, refusal(1142), 'fulfilled', 1],
  [false, refusal(1205), 'rejected', 0],
  [false, new QuorateError('table-in-use', 'busy'), 'rejected', 0],
])('with strict: %s, a branch whose install fails with %s is %s', async (isStrict, error, status, warnings) => {
  const { outdated, installer, run } = start(isStrict);
  outdated.add('y');
  installer.update.mockRejectedValue(error);
  expect(await Promise.allSettled([run()])).toMatchObject([{ status }]);
  expect(installer.doubt).toHaveBeenCalledTimes(warnings);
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

it('work that misses a column does not run again if its table cannot be installed', async () => {
  const { outdated, installer, watch } = start();
  outdated.add('x');
  installer.update.mockRejectedValue(refusal(1142));
  const work = vi.fn(() => Promise.reject(refusal(1054)));
  await expect(watch.withCurrentTables(work)).rejects.toThrow('1054');
  expect([work.mock.calls.length, installer.update.mock.calls.length]).toEqual([1, 1]);
});

it('a branch gives up on a table that stays outdated', async () => {
  const { outdated, installer, run } = start();
  outdated.add('x');
  installer.update.mockResolvedValue(true);
  await expect(run()).rejects.toThrow('x has changed');
});
