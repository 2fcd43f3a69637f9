import { expect, it, vi } from 'vitest';
import { postgresDatabase } from '../../../src/engines/sql/drivers.ts';
import { markPrepared, Preparer, queryPg, withoutPreparing } from '../../../src/engines/sql/prepared.ts';

function open(traits: object = { connectionParameters: {} }) {
  const query = vi.fn(async (_statement: string | { name: string }, _values: unknown[]) => ({ rows: [] }));
  const database = postgresDatabase({ connect: async () => ({ ...traits, query, release() {} }) });
  const run = (text: string) => database.connection((send) => send(text, [7]));
  const names = () => query.mock.calls.map(([statement]) => (typeof statement === 'string' ? null : statement.name));
  return { query, run, names };
}

it("a prepared statement's name is derived from its text, and other statements stay unnamed", async () => {
  const { query, run, names } = open();
  for (const text of [markPrepared('A'), `/* tag */ ${markPrepared('A')}`, markPrepared('A'), 'A']) await run(text);
  const [first, second] = names();
  expect(names()).toEqual([first, second, first, null]);
  expect(new Set(names()).size).toBe(3);
  expect(query.mock.calls[0]).toMatchObject([{ text: markPrepared('A') }, [7]]);
});

it('statements are sent as plain SQL strings if the pool is not a `pg` pool', async () => {
  const { run, names } = open({});
  await run(markPrepared('A'));
  expect(names()).toEqual([null]);
});

it.each(['26000', '42P05'])(
  'retries unprepared after the pooler error %s, and stops preparing statements',
  async (code) => {
    const { query, run, names } = open();
    query.mockRejectedValueOnce(Object.assign(new Error('refused'), { code }));
    for (const text of ['A', 'B']) await run(markPrepared(text));
    expect(names()).toEqual([expect.any(String), null, null]);
  },
);

it('a prepared statement is not retried after an error unrelated to preparation', async () => {
  const { query, run } = open();
  query.mockRejectedValueOnce(new Error('refused'));
  await expect(run(markPrepared('A'))).rejects.toThrow('refused');
});

it('a `pg` client keeps using its first 100 prepared statements, and prepares no more', async () => {
  const client = { connectionParameters: {}, query: async (statement: unknown) => typeof statement === 'object' };
  const isPrepared = (n: number) => queryPg({}, client, markPrepared(`S${n}`), []);
  for (let n = 0; n < 100; n++) await isPrepared(n);
  expect(await Promise.all([100, 0, 99].map(isPrepared))).toEqual([false, true, true]);
});

/** A `postgres` pool whose server has the process id 1. */
function openPreparer() {
  const [preparer, connection] = [new Preparer(), { state: { pid: 1 } }];
  const unsafe = vi.fn(async (_text: string, _values: never[], options?: { prepare: boolean }) =>
    Object.assign([{ pid: 1 }], connection, { isPrepared: options?.prepare === true }),
  );
  const isPrepared = async (n: number) => (await preparer.query(unsafe, markPrepared(`S${n}`), [])).isPrepared;
  return { connection, unsafe, isPrepared };
}

it('a `postgres` pool at its limit of prepared statements prepares more only after a new connection', async () => {
  const { connection, isPrepared } = openPreparer();
  for (let n = 0; n <= 100; n++) await isPrepared(n);
  expect([await isPrepared(101), await isPrepared(1)]).toEqual([false, true]);
  connection.state = { pid: 2 };
  await isPrepared(1);
  expect(await isPrepared(101)).toBe(true);
});

it('a `postgres` pool prepares nothing behind a pooler, even if the first detection failed', async () => {
  const { connection, unsafe, isPrepared } = openPreparer();
  connection.state = { pid: 999 };
  unsafe.mockRejectedValueOnce(new Error('lost'));
  await expect(isPrepared(0)).rejects.toThrow();
  expect([await isPrepared(0), await isPrepared(0)]).toEqual([false, false]);
});

it('`withoutPreparing` covers templates, `unsafe` and `file`, and leaves shared options unchanged', () => {
  const options = { prepare: true, simple: false };
  const query = () => ({ options });
  const sql = withoutPreparing(Object.assign(() => query(), { unsafe: query, file: query }));
  for (const sent of [sql(), sql.unsafe(), sql.file()]) expect(sent.options).toEqual({ prepare: false, simple: false });
  expect(options.prepare).toBe(true);
});
