import { expect, it } from 'vitest';
import { createMissing, hasTable } from '../../../src/engines/sql/create.ts';
import { createTableSql, exactTextTypes } from '../../../src/engines/sql/schema.ts';
import { SqlSession } from '../../../src/engines/sql/session.ts';
import { SqlTable } from '../../../src/engines/sql/table.ts';
import { sql } from '../../../src/engines/sql/template.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { fail, mockDatabase } from './mock-database.ts';

const schema = createTableSql('postgres', 's.a', {
  columns: 'x, y',
  indexes: [
    ['x', 'x'],
    ['y', 'y'],
  ],
});

it.each([
  ['42P07', 11],
  ['55P03', 11],
  ['42501', 1],
])('`createMissing` rolls back a CREATE that fails with %s on each of %i attempts', async (code, attempts) => {
  const { database, sent, settle } = mockDatabase('postgres', (text) => text.startsWith('CREATE') && fail(code));
  expect(await settle(createMissing(database, schema))).toMatchObject({ code });
  expect(sent(/ROLLBACK/)).toHaveLength(attempts);
});

it('`createMissing` continues with the next index if another process creates an index first', async () => {
  const { database, sent } = mockDatabase('postgres', (text, values) =>
    values.join() === 's,a' ? [{}] : text === schema[1] && fail('42P07'),
  );
  await createMissing(database, schema);
  expect(sent(/^(CREATE|COMMIT|ROLLBACK)/)).toEqual([
    schema[1],
    'ROLLBACK',
    'CREATE INDEX IF NOT EXISTS a_y ON s.a (y)',
    'COMMIT',
  ]);
});

it('`createMissing` creates MySQL tables with InnoDB, then restores the default storage engine', async () => {
  const { database, log } = mockDatabase('mysql');
  await createMissing(database, schema.slice(0, 1));
  expect(log.join()).toMatch(/InnoDB.*CREATE TABLE.*default_storage_engine = @quorate_engine/);
});

it('`exactTextTypes` returns column types that compare names bytewise', () => {
  expect([exactTextTypes('mysql', 77).name, exactTextTypes('postgres').name]).toEqual([
    'varbinary(77)',
    'text COLLATE "C"',
  ]);
});

it.each([
  ['mysql', /<= UNIX_TIMESTAMP\(\) - \? \/ 1000 AND done LIMIT 7/],
  ['postgres', /<= CURRENT_TIMESTAMP - \$1 \* interval '1 millisecond' AND done LIMIT 7/],
] as const)('`SqlTable.clean` on %s deletes only old rows that match the condition', async (dialect, pattern) => {
  const { database, sent } = mockDatabase(dialect, (_, [age]) => age === 1234 && { rows: [{}, {}], rowCount: 2 });
  expect(await new SqlTable(database, 'a', () => []).clean(1234, 7, 'done')).toBe(2);
  expect(sent(pattern)).toHaveLength(1);
});

it.each(['mysql', 'postgres'] as const)(
  '`SqlSession.first` adds the requested FOR UPDATE clause on %s',
  async (dialect) => {
    const { query, log } = mockDatabase(dialect);
    const session = new SqlSession(dialect, 'q', query);
    for (const locking of [undefined, 'wait', 'skip'] as const)
      await session.run`${session.first(3, sql`SELECT`, locking)}`;
    expect(log.map((text) => /FOR[A-Z ]+/.exec(text)?.[0])).toEqual([
      undefined,
      'FOR UPDATE',
      'FOR UPDATE SKIP LOCKED',
    ]);
  },
);

it('`SqlSession.each` collects the rows from all batches of a long list', async () => {
  const session = new SqlSession('postgres', 'q', (text) => [{ text }]);
  const ids = Array.from({ length: 803 }, (_, id) => id);
  const rows = await session.runBatched(ids, (part) => sql`${part}`);
  expect(rows.map((row) => row['text']).join()).toBe(ids.join());
});

it('`SqlSession.upsert` on MySQL updates every listed column on a duplicate key', async () => {
  const { query, log } = mockDatabase('mysql');
  await new SqlSession('mysql', 'q', query).upsert('a', 'id', 'x, y', [
    { id: 1, x: 0, y: 2 },
    { y: 3, id: 4 },
  ]);
  expect(log).toEqual([
    'INSERT INTO q_a (id,x,y) VALUES (1,0,2),(4,NULL,3) ON DUPLICATE KEY UPDATE x = VALUES(x), y = VALUES(y)',
  ]);
});

it('`SqlSession.delete` on MySQL filters by both the keys and the extra condition', async () => {
  const { query, log } = mockDatabase('mysql');
  await new SqlSession('mysql', 'q', query).delete('a', 'id', [1, 2], sql`AND done`);
  expect(log[0]).toMatch(/^DELETE q_a FROM \(SELECT 1 AS wanted UNION ALL SELECT 2 .* WHERE id = wanted AND done$/);
});

it('MySQL indexes are declared inside the CREATE TABLE statement', () => {
  const indexes = [['x', 'x'] as const, ['both', 'y, x', 'y > 0'] as const];
  expect(createTableSql('mysql', 'a', { columns: 'x, y', indexes })).toEqual([
    'CREATE TABLE IF NOT EXISTS a (x, y, INDEX by_x (x), INDEX by_both (y, x))',
  ]);
});

it('`createMissing` warns and skips an index if permission to create the index is denied', async () => {
  const warnings = catchWarnings();
  const { database, log } = mockDatabase('postgres', (text, values) =>
    values.join() === 's,a' ? [{}] : text === schema[1] && fail('42501'),
  );
  await createMissing(database, schema);
  expect(warnings).toMatchObject([{ code: '42501' }]);
  expect(log).toContain(schema[2]);
});

it('`hasTable` rethrows a deadlock error instead of reporting a missing table', async () => {
  await expect(hasTable('mysql', () => fail(1213), 'a')).rejects.toThrow('1213');
});

it('`SqlSession.now` on MySQL truncates the time to whole milliseconds', async () => {
  const { query, log } = mockDatabase('mysql');
  const session = new SqlSession('mysql', 'q', query);
  await session.run`${session.now}`;
  expect(log[0]).toMatch(/MICROSECOND.* DIV 1000\)$/);
});
