import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { SqlSession } from '../../../../src/engines/sql/session.ts';
import { borrowConnections } from '../../../../src/engines/sql/table-access.ts';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { sqliteDatabase, type Database } from '../../../../src/entries/sql.ts';
import { Aggregate, Streams } from '../../../../src/entries/stream.ts';
import type { Append, StreamInfo } from '../../../../src/services/stream/engine.ts';
import { appendInOneStatement } from '../../../../src/services/stream/sql/append-postgres.ts';
import { appendPending } from '../../../../src/services/stream/sql/append.ts';
import { requireStream, seesLaterCommits } from '../../../../src/services/stream/sql/catalog.ts';
import { SqlStreamEngine } from '../../../../src/services/stream/sql/sql-engine.ts';
import type { StreamSession } from '../../../../src/services/stream/sql/tables.ts';
import { RowLockedError, lockVersions } from '../../../../src/services/stream/sql/versions.ts';
import { driverError, scriptedDatabase, type SqlResponses } from '../../transaction/scripted-database.ts';
import { infoOf, recordOf } from '../samples.ts';

/** One record for each letter of `ids`. */
function appendOf(ids: string, key: string | null = null, partition = 0): Append {
  return { partition, expected: null, records: [...ids].map((id) => ({ ...recordOf(id), key })) };
}

function engineOn(database: Database): SqlStreamEngine {
  const store = memoryStore();
  const engine = new SqlStreamEngine(borrowConnections(database), 'p', store, false);
  onTestFinished(() => engine.close().then(() => store.close()));
  return engine;
}

describe('SqlStreamEngine on SQLite', () => {
  async function open(more: Partial<StreamInfo> = {}) {
    const sqlite = new DatabaseSync(':memory:');
    onTestFinished(() => void sqlite.close());
    const database = sqliteDatabase(sqlite);
    const engine = engineOn(database);
    const stream = await engine.open({ ...infoOf(), ...more });
    const append = (...appends: Append[]) => engine.append(stream, appends);
    const commit = (...appends: Append[]) => database.transaction((query) => engine.append(stream, appends, { query }));
    const ids = async () => (await engine.read(stream, 0, 0)).records.map(({ id }) => id).join('');
    return { sqlite, engine, stream, append, commit, ids };
  }
  const numbers = (count: number) =>
    `WITH RECURSIVE numbers (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM numbers LIMIT ${count})`;

  it('deduplicates ids committed by overlapping transactions when they are read', async () => {
    const { sqlite, append, commit, ids } = await open();
    await append(appendOf('a'));
    await commit(appendOf('AbBc'));
    sqlite.exec('UPDATE p_pending SET id = lower(id)');
    expect(await ids()).toBe('abc');
  });

  it('keeps record times monotonic when the clock moves backwards', async () => {
    const { sqlite, engine, stream, append } = await open();
    sqlite.exec(`UPDATE p_partitions SET last_at = ${9e12}`);
    for (const id of 'ab') await append(appendOf(id));
    expect((await engine.read(stream, 0, 0)).records.map(({ time }) => time)).toEqual([9e12, 9e12]);
  });

  it('a search by time does not skip records that precede erased records', async () => {
    const { sqlite, engine, stream, append } = await open({ versioned: true });
    await append(appendOf('ab', 'kept'), appendOf('cdefg', 'gone'));
    await engine.erase(stream, 0, 'gone');
    sqlite.exec('UPDATE p_records SET appended_at = 10 * place');
    expect(await Promise.all([0, 10, 11].map((time) => engine.offsetAt(stream, 0, time)))).toEqual([0, 1, 2]);
  });

  it('`readKey` reports `state-damaged` when a version is missing', async () => {
    const { sqlite, engine, stream, append } = await open({ versioned: true });
    await append(appendOf('abc', 'k'));
    sqlite.exec('DELETE FROM p_records WHERE version = 2');
    await expect(engine.readKey(stream, { partition: 0, key: 'k', afterVersion: 0 })).rejects.toMatchObject({
      code: 'state-damaged',
    });
  });

  it('enforces `maxBytes` per partition for transactional appends', async () => {
    const { commit } = await open({ versioned: true, maxBytes: 240 });
    await commit(appendOf('ab', 'i', 0), appendOf('c', 'j', 1), appendOf('de', 'k', 2));
    const full = { refused: { code: 'stream-full' } };
    expect(await commit(appendOf('f', 'i', 0), appendOf('g', 'j', 1), appendOf('h', 'k', 2))).toMatchObject([
      full,
      { added: 1 },
      full,
    ]);
  });

  /** Makes the next `left` attempts to lock `key` fail with PostgreSQL's lock_not_available error. */
  function simulateLock(key: string) {
    const failures = { left: Infinity };
    const { insertion } = SqlSession.prototype;
    const locks = vi.spyOn(SqlSession.prototype, 'insertion').mockImplementation(function (
      this: StreamSession,
      table,
      rows,
    ) {
      if (rows.some((row) => row['path'] === `s1/0/k${key}`) && failures.left-- > 0) throw driverError('55P03');
      return insertion.call(this, table, rows);
    });
    onTestFinished(() => locks.mockRestore());
    return failures;
  }

  it.each([
    ['append', 'held,k'],
    ['execute', 'k,held'],
  ])('when one key is briefly locked, %s writes the keys in the order %s', async (call, order) => {
    const { engine, stream: info } = await open({ versioned: true, hash: 'murmur3', partitions: 1 });
    const stream = new Streams(engine).stream(info.name);
    const aggregate = new Aggregate(stream, { initial: () => 0, decide: () => 1, evolve: () => 1 });
    simulateLock('held').left = 4;
    await Promise.all(
      ['held', 'k'].map((key) => (call === 'append' ? stream.append({ key, data: 1 }) : aggregate.execute(key, 1))),
    );
    expect((await engine.read(info, 0, 0)).records.map(({ key }) => key).join()).toBe(order);
  });

  it('an append with `mayBePassed` returns an `untilFree` function if its key is locked', async () => {
    const { append, ids } = await open({ versioned: true });
    const failures = simulateLock('held');
    const all = [appendOf('a', 'k'), appendOf('b', 'held'), { ...appendOf('e', 'n'), expected: 1 }];
    const answers = await append(...all.map((one) => ({ ...one, mayBePassed: true })));
    const waits = answers.map((answer) => ('refused' in answer ? answer.untilFree : undefined));
    expect([await ids(), waits.map(Boolean)]).toEqual(['a', [false, true, false]]);
    failures.left = 2;
    await waits[1]!(new AbortController().signal);
    expect(failures.left).toBe(-1);
  });

  it('a key locked by a transaction blocks neither other keys nor duplicate appends', async () => {
    const { sqlite, append, ids } = await open({ versioned: true });
    await append(appendOf('a', 'held'));
    simulateLock('held');
    expect(
      await append(appendOf('b', 'k'), appendOf('c', 'held'), appendOf('d', 'k'), appendOf('a', 'held')),
    ).toMatchObject([
      { added: 1, version: 1 },
      { refused: { code: 'conflict' } },
      { added: 1, version: 2 },
      { added: 0, version: 1 },
    ]);
    expect([await ids(), sqlite.prepare("SELECT 1 FROM p_versions WHERE path = 's1/0/kheld'").all().length]).toEqual([
      'abd',
      1,
    ]);
  });

  it.each([
    ['records to drop', 0, 9e12],
    ['ids to expire', 2003, 0],
  ])('`sweep` returns true while any partition still has %s', async (_, start, time) => {
    const { sqlite, engine, stream, append } = await open({ maxBytes: 3 });
    await append(appendOf('ab', null, 2));
    sqlite.exec(`${numbers(2003)} INSERT INTO p_records SELECT n, ${time}, NULL, 1, 's1/0', n, NULL, NULL, '{}', '' FROM numbers;
      UPDATE p_partitions SET start_at = ${start}, end_at = 2003, bytes = ${2003 - start} WHERE part = 's1/0'`);
    expect(await engine.sweep(stream)).toBe(true);
    expect(await engine.bounds(stream)).toMatchObject([{}, {}, { start: 1 }]);
    expect(await engine.sweep(stream)).toBe(false);
  });

  it('rejects a sweep of a deleted stream whose name was reused', async () => {
    const { engine, stream } = await open();
    await expect(engine.sweep({ ...stream, id: 's0' })).rejects.toMatchObject({ code: 'stream-deleted' });
  });

  it('allows 1,000 streams, not counting deleted or dead-letter streams', async () => {
    const { sqlite, engine } = await open();
    sqlite.exec(
      `${numbers(999)} INSERT INTO p_streams SELECT iif(n = 0, '~0', n), n, 1, '', 0, NULL, NULL FROM numbers`,
    );
    await engine.open({ ...infoOf(), name: 'a.g.dead', id: 's4' });
    await engine.open({ ...infoOf(), name: 'last', id: 's2' });
    await expect(engine.open({ ...infoOf(), name: 'more', id: 's3' })).rejects.toMatchObject({ code: 'stream-full' });
    await engine.open({ ...infoOf(), name: 'b.g.dead', id: 's5' });
    expect(await engine.list()).toHaveLength(1002);
  });
});

describe('SQL statements for PostgreSQL and MySQL', () => {
  const row = { name: 'orders', id: 's1', parts: 3, hash: 'murmur2', versioned: 0, max_bytes: null, max_age_ms: null };
  function mockServer(dialect: 'postgres' | 'mysql', answers: SqlResponses = {}) {
    const server = scriptedDatabase(dialect, answers);
    const session: StreamSession = new SqlSession(dialect, 'p', server.query);
    return { ...server, session };
  }

  it.each([
    ['postgres', 'never', [['10'], ['a', 'b']], /lock_timeout', \$1, true.*DO UPDATE/],
    ['postgres', 'as-set', [['a', 'b']], /^INSERT/],
    ['mysql', 'never', Array(3).fill(['a', 'b']), /NOWAIT,INSERT.*FOR UPDATE$/],
    ['mysql', 'as-set', Array(2).fill(['a', 'b']), /^INSERT.*path = path.*FOR UPDATE$/],
  ] as const)(
    '%s locks each key once, in sorted order (lock wait: %s)',
    async (dialect, lockWait, expected, pattern) => {
      const { session, sent, values } = mockServer(dialect);
      await lockVersions(session, ['b', 'a', 'b'], lockWait);
      expect([values, sent.join()]).toEqual([expected, expect.stringMatching(pattern)]);
    },
  );

  it.each([
    [1205, 'never', true],
    [3572, 'never', true],
    [1213, 'never', false],
    [1205, 'as-set', false],
  ] as const)('MySQL error %i with lock wait %s becomes a `RowLockedError`: %s', async (errno, lockWait, isHeld) => {
    const locking = lockVersions(mockServer('mysql', { '': driverError(errno) }).session, ['a'], lockWait);
    expect(await locking.catch((error: unknown) => error instanceof RowLockedError)).toBe(isHeld);
  });

  it("does not treat a stream hidden by the transaction's snapshot as deleted", async () => {
    expect(await requireStream(mockServer('mysql', { 'SHARE MODE': [row] }).session, infoOf())).toEqual(infoOf());
    await expect(
      requireStream(mockServer('postgres', { INSERT: driverError('40001') }).session, infoOf()),
    ).rejects.toThrow('40001');
  });

  it('`requireStream` deletes only its temporary row when the stream was recreated on PostgreSQL', async () => {
    const { session, sent, values } = mockServer('postgres', { SELECT: [{ ...row, id: 's2' }] });
    await expect(requireStream(session, infoOf())).rejects.toMatchObject({ code: 'stream-deleted' });
    expect([sent.at(-1), values.at(-1)]).toEqual([expect.stringMatching(/^DELETE.*AND id = /), ['orders', '~']]);
  });

  it('`seesLaterCommits` is false only on PostgreSQL above READ COMMITTED', async () => {
    const servers = [
      mockServer('mysql'),
      mockServer('postgres', { "= 'read committed'": [{}] }),
      mockServer('postgres'),
    ];
    expect(await Promise.all(servers.map(({ session }) => seesLaterCommits(session)))).toEqual([true, true, false]);
  });

  it("a transactional append notifies the stream's readers with pg_notify", async () => {
    const { session, sent, values } = mockServer('postgres', { p_streams: [row] });
    await appendPending(session, infoOf(), [appendOf('a')]);
    expect([sent.at(-1), values.at(-1)]).toEqual([expect.stringContaining('pg_notify'), ['p', 's1']]);
  });

  it('`appendInOneStatement` counts each new id once, and gives up unless all partitions are locked', async () => {
    const { session } = mockServer('postgres', {
      'ORDER BY part FOR UPDATE': [
        { part: 's1/0', end_at: '7', ids: '["a","b","c"]' },
        { part: 's1/2', end_at: '4', ids: '[]' },
      ],
    });
    const appends = [appendOf('a', null, 2), appendOf('ab'), appendOf('bcd')];
    expect(await appendInOneStatement(session, infoOf(), appends)).toMatchObject([
      { added: 0, next: 4 },
      { added: 2, next: 7 },
      { added: 1, next: 7 },
    ]);
    expect(await appendInOneStatement(session, infoOf(), [...appends, appendOf('e', null, 1)])).toBeUndefined();
  });

  describe('a single-statement append to a versioned stream', () => {
    const stream = { ...infoOf(), versioned: true };
    const versions = [
      { path: 's1/0/kk', version: 3 },
      { path: 's1/0/rz', version: 3 },
    ];
    const answering = (written: SqlResponses[string]) =>
      mockServer('postgres', { 'WITH locked': written, 'SELECT path': versions });

    it('checks the versions that it read, and assigns the following versions', async () => {
      const { session, values } = answering([{ part: 's1/0', end_at: '7', ids: '["a","b","c"]' }]);
      expect(await appendInOneStatement(session, stream, [appendOf('ab', 'k'), appendOf('c', 'n')])).toEqual([
        { added: 2, next: 7, version: 5 },
        { added: 1, next: 7, version: 1 },
      ]);
      expect(values[1]).toContain('{"s1/0/kk":3,"s1/0/rz":3}');
      expect(values[1]).toContain('{"s1/0/ra":4,"s1/0/kk":5,"s1/0/rb":5,"s1/0/rc":1,"s1/0/kn":1}');
    });

    it.each([
      ['a conflict', { ...appendOf('b', 'k'), expected: 2 }],
      ['a repeated id', appendOf('bz', 'k')],
    ])('is skipped when the batch contains %s', async (_, append) => {
      const { session, sent } = answering([]);
      expect(await appendInOneStatement(session, stream, [appendOf('a', 'n'), append])).toBeUndefined();
      expect(sent).toHaveLength(1);
    });

    it.each([
      ['55P03', 1],
      ['23502', 1],
      ['08006', 0],
    ])('after the SQL error %s, falls back to %i transaction(s)', async (code, count) => {
      const { database, session } = answering(driverError(code));
      const engine = engineOn(database);
      vi.spyOn(engine.access, 'autocommit').mockImplementation((_, work) => work(session));
      const transaction = vi.spyOn(engine.access, 'transaction').mockResolvedValue([]);
      await Promise.allSettled([engine.append(stream, [appendOf('a', 'k')])]);
      expect(transaction).toHaveBeenCalledTimes(count);
    });
  });
});
