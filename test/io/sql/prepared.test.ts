import { expect, it, vi } from 'vitest';
import { postgresDatabase } from '../../../src/io/sql/drivers.js';
import { markPrepared } from '../../../src/io/sql/prepared.js';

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
