import { describe, expect, it } from 'vitest';
import { mysqlXa } from '../../../../src/services/transaction/xa/mysql.ts';
import { postgresXa } from '../../../../src/services/transaction/xa/postgres.ts';
import { driverError, scriptedDatabase } from '../scripted-database.ts';

const coordinator = 'sixteen-letters-';
const id = { coordinator, transaction: 't', branch: 'b' };

describe('XA in MySQL', () => {
  const engine = mysqlXa(async () => 'fence');

  it('commits a branch that an earlier release prepared with its own formatID', async () => {
    const { query, sent } = scriptedDatabase('mysql', { [`',1`]: driverError(1397) });
    expect(await engine.end(query, id, 'commit', true)).toBe(true);
    expect(sent.at(-1)).toBe(`XA COMMIT 't','${coordinator}:b',7697013`);
  });

  it("prepares with formatID 1, which MySQL's crash recovery keeps", async () => {
    const { query, sent } = scriptedDatabase('mysql');
    await engine.bounds(id, 1).end(query);
    expect(sent.at(-1)).toBe(`XA PREPARE 't','${coordinator}:b',1`);
  });

  it("`list` omits other programs' XA transactions, which have formatID 1 too", async () => {
    const other = { formatID: 1, gtrid_length: 5, data: 'other' };
    expect(
      await engine.list(scriptedDatabase('mysql', { 'XA RECOVER': [other], 'AS age': [{ age: 0 }] }).query),
    ).toEqual([]);
  });

  it.each([true, false])(
    '`end` on another connection reports a commit only if the fence row exists (exists: %s)',
    async (shows) => {
      const { query, sent } = scriptedDatabase('mysql', { 'FROM fence': shows ? [{}] : [] });
      expect(await engine.end(query, id, 'commit', false)).toBe(shows);
      expect(sent.join()).toContain('READ COMMITTED,SELECT 1 FROM fence');
    },
  );

  it('treats a branch that the server rolled back as aborted, never as committed', async () => {
    const { query } = scriptedDatabase('mysql', { XA: driverError(1402) });
    expect([await engine.end(query, id, 'abort', true), await engine.end(query, id, 'commit', true)]).toEqual([
      true,
      false,
    ]);
  });

  it('sends XA ROLLBACK even if XA END fails', async () => {
    const { query, sent } = scriptedDatabase('mysql', { 'XA END': driverError(1399) });
    await engine.bounds(id, 1).undo(query);
    expect(sent.join()).toMatch(/^XA END.*XA ROLLBACK/);
  });

  it('`list` returns branches of both formatIDs, but only from its own database', async () => {
    const data = new TextEncoder().encode(`t%3A${coordinator}:b`);
    const prepared = { 'XA RECOVER': [1, 2, 7697013].map((formatID) => ({ formatID, gtrid_length: 4, data })) };
    const { query, sent } = scriptedDatabase('mysql', { ...prepared, 'AS age': [{ age: '17' }] });
    expect(await engine.list(query)).toMatchObject(
      [1, 7697013].map((format) => ({ transaction: 't:', ageMs: 17, name: `'t%3A','${coordinator}:b',${format}` })),
    );
    expect(sent.join()).toMatch(/READ UNCOMMITTED,SELECT .* \* 1000 AS age/);
    expect(await engine.list(scriptedDatabase('mysql', prepared).query)).toEqual([]);
  });

  it('rethrows unrecognized errors', async () => {
    const error = driverError(1399);
    const { query } = scriptedDatabase('mysql', { XA: error });
    await expect(engine.bounds(id, 1).begin(query)).rejects.toBe(error);
    await expect(engine.list(query)).rejects.toBe(error);
  });

  it("skips other programs' branches, and reports age 0 if the clock was set back", async () => {
    const rows = ['tother', `t${coordinator}:b`].map((data) => ({ formatID: 1, gtrid_length: 1, data }));
    const { query } = scriptedDatabase('mysql', { 'XA RECOVER': rows, 'AS age': [{ age: -5 }] });
    expect(await engine.list(query)).toMatchObject([{ ...id, ageMs: 0 }]);
  });

  it('reports `no-permission` when XA RECOVER is denied', async () => {
    await expect(
      engine.list(scriptedDatabase('mysql', { 'XA RECOVER': driverError(1401) }).query),
    ).rejects.toMatchObject({
      code: 'no-permission',
    });
  });

  it.each([
    ['transaction', 64],
    ['branch', 47],
  ])('accepts a %s name of at most %i bytes', (part, bytes) => {
    engine.bounds({ ...id, [part]: 'x'.repeat(bytes) }, 1);
    expect(() => engine.bounds({ ...id, [part]: 'x'.repeat(bytes + 1) }, 1)).toThrow(`at most ${bytes}`);
  });
});

describe('XA in PostgreSQL', () => {
  it('`begin` rolls back and rejects with `branch-prepared` if the branch already exists', async () => {
    const { query, sent } = scriptedDatabase('postgres', { advisory: [{ is_free: false }] });
    await expect(postgresXa.bounds(id, 1).begin(query)).rejects.toMatchObject({
      code: 'branch-prepared',
      outcome: 'unknown',
    });
    expect(sent.at(-1)).toBe('ROLLBACK');
  });

  it('checks the catalog if the driver does not confirm the PREPARE', async () => {
    const { query } = scriptedDatabase('postgres', { [`gid = 'quorate:${coordinator}:t:b'`]: [{}] });
    await expect(postgresXa.bounds(id, 1).end(query)).resolves.toBeUndefined();
  });

  it('fails if neither the driver nor the catalog confirms the PREPARE', async () => {
    await expect(postgresXa.bounds(id, 1).end(scriptedDatabase('postgres').query)).rejects.toMatchObject({
      code: 'transaction-over',
    });
  });

  it('`list` returns a transaction name unchanged if its percent-encoding is invalid', async () => {
    const { query } = scriptedDatabase('postgres', { SELECT: [{ gid: 'quorate:c:100%:b' }] });
    expect(await postgresXa.list(query)).toMatchObject([{ transaction: '100%' }]);
  });

  it('`end` returns false when the server reports the branch as busy', async () => {
    expect(
      await postgresXa.end(scriptedDatabase('postgres', { COMMIT: driverError('55000') }).query, id, 'commit', false),
    ).toBe(false);
  });

  it('lists only well-formed branches of its own database, with decoded names', async () => {
    const rows = ['quorate:other', 'quorate:c:t%3A:b%25'].map((gid) => ({ gid, age: 3, tables: ['x'] }));
    const { query } = scriptedDatabase('postgres', { 'database = current_database() AND': rows });
    expect(await postgresXa.list(query)).toMatchObject([{ transaction: 't:', branch: 'b%', ageMs: 3, tables: ['x'] }]);
  });

  it('escapes each character that could end or split a name', async () => {
    const { query, sent } = scriptedDatabase('postgres');
    await postgresXa.end(query, { ...id, branch: "''\\%:😀" }, 'abort', false);
    expect(sent).toEqual([`ROLLBACK PREPARED 'quorate:${coordinator}:t:%27%27%5C%25%3A%F0%9F%98%80'`]);
  });
});
