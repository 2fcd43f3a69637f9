import { expect, it, vi } from 'vitest';
import { toBatches, joinSql, sql, textOf } from '../../../src/engines/sql/template.ts';

it.each([
  ['postgres', 'SET 1 -(-2), $1 OR $2, NULL,$3', ["it's", 'é\n', '$1']],
  ['sqlite', 'SET 1 -(-2), ? OR ?, NULL,?', ["it's", 'é\n', '$1']],
  ['mysql', "SET 1 -(-2), ? OR X'c3a90a', NULL,?", ["it's", '$1']],
] as const)(
  'the sql template binds or hex-encodes strings instead of inlining them on %s',
  async (dialect, text, values) => {
    const query = vi.fn(() => []);
    await sql`SET 1 -${-2}, ${joinSql([sql`${"it's"}`, sql`${'é\n'}`], ' OR ')}, ${[null, '$1']}`.run(dialect, query);
    expect(query).toHaveBeenCalledExactlyOnceWith(text, values);
  },
);

it.each([0, 1, 400, 401, 1203])(
  '`toBatches` splits %i items into batches without losing or repeating any',
  (length) => {
    const items = Array.from({ length }, (_, at) => at);
    expect(toBatches(items).join()).toBe(items.join());
    expect(toBatches(items)).toHaveLength(Math.ceil(length / 400));
  },
);

it('textOf keeps the byte order mark when decoding bytes', () => {
  expect(textOf(Buffer.from('\ufeffé'))).toBe('\ufeffé');
});
