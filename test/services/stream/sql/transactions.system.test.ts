import { expect, it } from 'vitest';
import { onEachServer } from '../../transaction/databases.ts';
import { begin, dataOf, intercepted, newName, streamOn } from './fixtures.ts';

const versioned = { versioned: true };
const REPEATABLE_READ = 'SET TRANSACTION ISOLATION LEVEL REPEATABLE READ';

onEachServer('streams and open transactions', (here) => {
  /** Whether MariaDB fails a transaction that locks a row newer than its snapshot, as PostgreSQL does. */
  async function hasSnapshotIsolation(): Promise<boolean> {
    if (here.dialect !== 'mysql') return false;
    const rows = await here.database.transaction((query) => query("SHOW VARIABLES LIKE 'innodb_snapshot_isolation'"));
    return rows[0]?.['Value'] === 'ON';
  }

  /** The error of a transaction that needs a row newer than its snapshot, if the server has one. */
  async function snapshotError(): Promise<object | undefined> {
    if (here.dialect === 'postgres') return { code: '40001' };
    return (await hasSnapshotIsolation()) ? { errno: 1020 } : undefined;
  }

  it('creates a stream with the first append of a transaction', async () => {
    const stream = await streamOn(here.database, newName(), versioned);
    const { query, commit } = await begin(here.database);
    await query('SELECT count(*) FROM quorate_stream_streams');
    await stream.append({ key: 'k', data: 'first' }, { query }).finally(commit);
    expect(await dataOf(stream)).toEqual(['first']);
  });

  /** Begins a REPEATABLE READ transaction, which is MySQL's default, and takes its snapshot. */
  async function withSnapshot() {
    const transaction = await begin(here.database);
    if (here.dialect === 'postgres') await transaction.query(REPEATABLE_READ);
    await transaction.query('SELECT count(*) FROM quorate_stream_streams');
    return transaction;
  }

  it.each([false, true])(
    'skips no records when transactions commit out of order (versioned: %s)',
    async (versioned) => {
      const stream = await streamOn(here.database, newName(), { versioned });
      if (await hasSnapshotIsolation()) await stream.status();
      const [first, second, undone] = [
        await begin(here.database),
        await begin(here.database),
        await begin(here.database),
      ];
      // Unless it exists, the first transaction also creates the stream, which must not block the others.
      for (const [data, { query }] of Object.entries({ first, second, undone }))
        await stream.append({ key: data, data }, { query });
      const reader = stream.read({ follow: true });
      await stream.append({ key: 'direct', data: 'direct' });
      expect((await reader.next()).value).toMatchObject({ data: 'direct', offset: 0 });
      await Promise.all([second.commit(), undone.rollBack()]);
      expect((await reader.next()).value).toMatchObject({ data: 'second', offset: 1 });
      await first.commit();
      expect((await reader.next()).value).toMatchObject({ data: 'first', offset: 2 });
      await reader.return!();
      expect(await dataOf(stream)).toEqual(['direct', 'second', 'first']);
    },
  );

  it('stores one record per id when overlapping transactions append the same ids', async () => {
    const stream = await streamOn(here.database);
    if (await hasSnapshotIsolation()) await stream.status();
    const both = [await begin(here.database), await begin(here.database)];
    for (const { query } of both)
      await stream.append(
        [
          { id: 'a', data: 'a' },
          { id: 'b', data: 'b' },
        ],
        { query },
      );
    await stream.append({ id: 'b', data: 'b' });
    for (const { commit } of both) await commit();
    expect(await dataOf(stream)).toEqual(['b', 'a']);
  });

  it('rejects only non-duplicate appends to keys locked by an open transaction', async () => {
    const stream = await streamOn(here.database, newName(), versioned);
    await stream.append({ id: 'old', key: 'held', data: 'old' });
    const { query, commit } = await begin(here.database);
    await stream.append(
      [
        { key: 'held', data: 'inside' },
        { key: 'new', data: 'new' },
      ],
      { query },
    );
    const drafts = [{ key: 'held' }, { key: 'free' }, { key: 'new' }, { key: 'held', id: 'old' }];
    const results = await Promise.allSettled(drafts.map((draft) => stream.append({ ...draft, data: draft.key })));
    const refused = { reason: { code: 'conflict', outcome: 'failed' } };
    expect(results).toMatchObject([refused, { value: { version: 1 } }, refused, { value: { added: 0, version: 1 } }]);
    await commit();
    expect(await stream.append({ key: 'held', data: 'after' })).toMatchObject({ version: 3 });
    expect(await dataOf(stream)).toEqual(['old', 'free', 'inside', 'new', 'after']);
  });

  it('lets exactly one racing transaction or direct append win each version', async () => {
    const name = newName();
    const write = async (isDirect: boolean): Promise<void> => {
      const stream = await streamOn(here.database, name, versioned);
      for (let expected = 0; expected < 12; expected++) {
        const draft = { key: 'k', data: `${expected}` };
        const append = isDirect
          ? stream.append(draft, { expected })
          : here.database.transaction((query) => stream.append(draft, { expected, query }));
        await append.catch((error: Error) => {
          expect(error).toMatchObject({ code: 'conflict' });
          if (error.message.includes('open transaction')) expected--;
        });
      }
    };
    await Promise.all([true, true, false, false].map(write));
    expect(await dataOf(await streamOn(here.database, name))).toEqual(Array.from({ length: 12 }, (_, at) => `${at}`));
  });

  it('never checks ids or versions against a stale transaction snapshot', async () => {
    const stream = await streamOn(here.database, newName(), versioned);
    await stream.status();
    const { query, commit, rollBack } = await withSnapshot();
    await stream.append({ id: 'a', key: 'k', data: 'a' });
    const error = await snapshotError();
    const repeat = stream.append({ id: 'a', key: 'k', data: 'a' }, { query });
    if (error) await expect(repeat.finally(rollBack)).rejects.toMatchObject(error);
    else {
      expect(await repeat).toMatchObject({ added: 0, version: 1 });
      await expect(stream.append({ key: 'k', data: 'b' }, { query, expected: 0 })).rejects.toMatchObject({
        code: 'conflict',
      });
      await commit();
    }
    expect(await dataOf(stream)).toEqual(['a']);
  });

  it("does not treat a stream created after the transaction's snapshot as deleted", async () => {
    const stream = await streamOn(here.database);
    const { query, commit, rollBack } = await withSnapshot();
    await stream.append({ data: 'a' });
    const error = await snapshotError();
    const append = stream.append({ data: 'b' }, { query });
    if (error) return expect(append.finally(rollBack)).rejects.toMatchObject(error);
    await append.finally(commit);
    expect(await dataOf(stream)).toEqual(['a', 'b']);
  });

  it('keeps accepting appends when a process freezes while holding a partition lock', async () => {
    const [name, frozen, thawed] = [newName(), Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    let isArmed = false;
    const freezing = intercepted(here.open(), async (text, send) => {
      if (isArmed && text === 'COMMIT') await ((isArmed = false), frozen.resolve(), thawed.promise);
      return send();
    });
    const [stream, other] = [await streamOn(freezing, name, versioned), await streamOn(here.database, name)];
    await stream.status();
    isArmed = true;
    const draft = { id: 'late', key: 'k', data: 'late' };
    const late = stream.append([draft, draft]); // with a repeated id, PostgreSQL needs a transaction too
    await frozen.promise;
    await other.append({ key: 'k', data: 'other' });
    thawed.resolve();
    expect(await late).toMatchObject({ version: 2 });
    expect(await dataOf(other)).toEqual(['other', 'late']);
  });
});
