import { expect, it, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { StoreTables } from '../../../../src/services/coordination/postgres/tables.ts';
import { wrapUserQuery } from '../../../../src/services/coordination/postgres/user-pool.ts';

const ROW = { is_there: true, format: 1, incarnation: '1', revision: '5' };
const failure = (code: string): Error => Object.assign(new Error('no replica identity'), { code });

/** Tables on a server that answers each statement with one row. */
async function open(fieldsFor: (text: string) => object = () => ({})) {
  const query = vi.fn(async (text: string) => [{ ...ROW, ...fieldsFor(text) }]);
  const log = vi.fn();
  const report = vi.fn();
  const settings = { clock: new VirtualClock(), callTimeoutMs: 1000, tls: null, report, pollMs: 1 };
  const tables = new StoreTables({
    ...settings,
    pool: wrapUserQuery(query),
    schema: 'shop',
    reporter: new Reporter({ log }),
  });
  await tables.prepare();
  return { tables, query, log, report, write: () => tables.select('write', 'SELECT 1', []) };
}

it.each([
  [{}, []],
  [{ is_there: false }, ['creation']],
  [{ may_upgrade: true }, ['upgrade']],
])('when the catalog reports %j, `prepare` runs the migration steps %j', async (fields, steps) => {
  const { query } = await open(() => fields);
  expect(query.mock.calls.flatMap(([text]) => /^DO \$(\w+)/.exec(text)?.[1] ?? [])).toEqual(steps);
});

it.each([
  ['skips_disk', 'without fsync'],
  ['skips_standby', 'asynchronous standbys'],
])('a server with %s causes a warning', async (risk, words) => {
  const { log } = await open(() => ({ [risk]: true }));
  expect(log.mock.calls).toEqual([['warn', expect.stringContaining(words), { code: 'unsafe-setting' }]]);
});

it('a role without access to `pg_stat_activity` can still write', async () => {
  const { write } = await open((text) => {
    if (text.includes('pg_stat_activity')) throw failure('42501');
    return {};
  });
  expect(await write()).toEqual([ROW]);
});

it.each(['42P01', '55000'])('a write that fails with %s prepares the tables and is retried', async (code) => {
  const { query, write } = await open();
  query.mockClear().mockRejectedValueOnce(failure(code));
  expect(await write()).toEqual([ROW]);
  expect(query.mock.calls[1]![0]).toContain('is_there');
});

it('a write fails when every statement reaches a different server', async () => {
  let servers = 0;
  const { write } = await open(() => ({ incarnation: `${++servers}` }));
  await expect(write()).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it('a write forces a synchronous commit, and sets `lock_timeout` below the call timeout', async () => {
  const { query, write } = await open();
  await write();
  expect(query.mock.lastCall![0]).toMatch(
    /IN \('off', 'local'\)\s+THEN set_config\('synchronous_commit', 'on', true\)/,
  );
  expect(query.mock.lastCall![0]).toContain("set_config('lock_timeout', '800', true)");
});

it.each([
  ['quorate store a', {}, 0],
  ['quorate store a', { comment: 'quorate store b' }, 1],
  ['quorate store a', { comment: null }, 0],
  [null, { comment: 'quorate store b' }, 0],
  [null, { is_there: false }, 1],
])(
  "if the store's id comment was %s and the catalog then reports %j, `prepare` reports data loss %i times",
  async (comment, later, losses) => {
    let fields: object = { comment };
    const { tables, report } = await open(() => fields);
    tables.recordRevision(5);
    fields = { comment, revision: '9', ...later };
    await tables.prepare();
    expect(report).toHaveBeenCalledTimes(losses);
  },
);

it("new tables take their initial revision from the server's clock", async () => {
  const { query } = await open(() => ({ is_there: false }));
  expect(query.mock.calls.map(([text]) => text).join()).toMatch(/store VALUES \(1, .*statement_timestamp/);
});

it('only the first write to each server incarnation raises the revision to the clock', async () => {
  let incarnation = '1';
  const { tables, query } = await open(() => ({ incarnation }));
  const raises: boolean[] = [];
  for (incarnation of '12')
    for (const kind of ['read', 'write', 'write'] as const) {
      await tables.select(kind, 'SELECT 1', []);
      raises.push(query.mock.lastCall![0].includes('FROM raised'));
    }
  expect(raises).toEqual([false, true, false, false, true, false]);
});

it('the next write raises the revision to the clock if the first write failed', async () => {
  const { query, write } = await open();
  query.mockRejectedValueOnce(failure('23514'));
  await expect(write()).rejects.toThrow();
  await write();
  expect(query.mock.lastCall![0]).toContain('FROM raised');
});
