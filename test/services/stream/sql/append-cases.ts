import { expect, it, onTestFinished } from 'vitest';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import type { DatabaseFixture } from '../../transaction/databases.ts';
import { dataOf, intercepted, newName, streamOn } from './fixtures.ts';

const versioned = { versioned: true };

export function appendCases(fixture: DatabaseFixture): void {
  it('keeps the transaction usable after a conflict or duplicate id, and reads its own writes', async () => {
    const stream = await streamOn(fixture.database, newName(), versioned);
    await stream.append({ id: 'a', key: 'k', data: 'a' });
    const engine = sqlStreams({ database: fixture.database }).engine;
    onTestFinished(() => engine.close());
    const info = (await engine.list()).find(({ name }) => name === stream.name)!;
    await fixture.database.transaction(async (query) => {
      await expect(stream.append({ key: 'k', data: 'x' }, { query, expected: 0 })).rejects.toMatchObject({
        code: 'conflict',
      });
      expect(await stream.append({ id: 'a', key: 'k', data: 'x' }, { query })).toMatchObject({ added: 0 });
      for (const key of ['k', 'K', 'k ']) await stream.append({ key, data: key }, { query });
      const own = await engine.readKey(info, { partition: 0, key: 'k', afterVersion: 0 }, { query });
      expect(own).toMatchObject({ records: [{ data: '"a"' }, { data: '"k"' }], version: 2 });
    });
    expect(await dataOf(stream)).toEqual(['a', 'k', 'K', 'k ']);
  });

  it('`erase` and `delete` also remove pending records that nobody has read yet', async () => {
    const stream = await streamOn(fixture.database, newName(), versioned);
    const append = (key: string) =>
      fixture.database.transaction((query) => stream.append({ key, data: 'secret' }, { query }));
    const left = () =>
      fixture.database.connection((query) =>
        query(
          ['records', 'pending']
            .map((table) => `SELECT 1 FROM quorate_stream_${table} WHERE data = '"secret"'`)
            .join(' UNION ALL '),
        ),
      );
    await append('a');
    await stream.erase('a');
    expect(await left()).toHaveLength(0);
    await append('b');
    await stream.status();
    await append('c');
    expect(await left()).toHaveLength(2);
    await stream.delete();
    expect(await left()).toHaveLength(0);
  });

  it('fails a read that races with a trim, instead of returning emptied rows', async () => {
    const stream = await streamOn(fixture.database);
    await stream.append({ data: 'a' });
    const overtaken = intercepted(fixture.open(), (text, send) =>
      text.includes('turns AS') ? stream.trim('end').then(send) : send(),
    );
    await expect(dataOf(await streamOn(overtaken, stream.name))).rejects.toMatchObject({ code: 'trimmed' });
  });

  it('keeps per-key order, and deduplicates against pending and stored records', async () => {
    const stream = await streamOn(fixture.database, newName(), { partitions: 3 });
    const keys = [...'abcdefg'];
    const round = (n: number) => keys.map((key) => ({ id: key + n, key, data: key + n }));
    await stream.append(round(0));
    const added = [];
    for (const n of [1, 0, 2, 1])
      added.push((await fixture.database.transaction((query) => stream.append(round(n), { query }))).added);
    added.push((await stream.append([...round(2), ...round(3)])).added);
    expect(added).toEqual([7, 0, 7, 0, 7]);
    const all = await dataOf(stream);
    for (const key of keys)
      expect(all.filter((data) => data.startsWith(key))).toEqual([0, 1, 2, 3].map((n) => key + n));
  });

  it('counts the bytes of transactional appends, and frees them on `erase`', async () => {
    const stream = await streamOn(fixture.database, newName(), versioned);
    const bytes = async () => (await stream.status()).bounds[0]!.bytes!;
    await stream.append({ id: 'x', key: 'a', data: '' });
    const ofOne = await bytes();
    for (const id of 'yz')
      await fixture.database.transaction((query) => stream.append({ id, key: 'b', data: '' }, { query }));
    expect(await bytes()).toBe(3 * ofOne);
    await stream.erase('b');
    expect(await bytes()).toBe(ofOne);
  });

  it('rejects an append to a stream that was deleted and recreated', async () => {
    const stream = await streamOn(fixture.database);
    await stream.status();
    const other = await streamOn(fixture.database, stream.name);
    await other.delete();
    await other.status();
    await expect(
      fixture.database.transaction((query) => stream.append({ data: 'a' }, { query })),
    ).rejects.toMatchObject({
      code: 'stream-deleted',
    });
  });

  it('rejects the whole append if any of its keys is erased', async () => {
    const stream = await streamOn(fixture.database, newName(), { ...versioned, partitions: 1 });
    await stream.append({ key: 'x', data: 'x' });
    await stream.erase('x');
    for (const keys of ['xab', 'axb', 'abx']) {
      const records = [...keys].map((key) => ({ key, data: key }));
      await expect(fixture.database.transaction((query) => stream.append(records, { query }))).rejects.toMatchObject({
        code: 'erased',
      });
      await expect(stream.append(records)).rejects.toThrow('the key "x"');
    }
    expect(await dataOf(stream)).toEqual([]);
  });

  it('drops a late duplicate of a trimmed record for a week, if its id, key and data match', async () => {
    const { database } = fixture;
    const stream = await streamOn(database);
    const { id } = await stream.status();
    const run = (text: string) => database.transaction(async (query) => query(text));
    const [a, b] = [
      { id: 'a', data: 'a' },
      { id: 'b', data: 'b' },
    ];
    await database.transaction((query) => stream.append(a, { query }));
    await stream.append(b);
    await run(`UPDATE quorate_stream_records SET appended_at = appended_at - 3600000 WHERE part = '${id}/0'`);
    await stream.trim('end');
    expect(await database.transaction((query) => stream.append([a, b], { query }))).toMatchObject({ added: 0 });
    expect(await stream.append([a, { ...b, data: 'other' }])).toMatchObject({ added: 1 });
    expect(await dataOf(stream)).toEqual(['other']);
    await run(`UPDATE quorate_stream_versions SET version = 1 WHERE path > '${id}/0/g' AND path < '${id}/0/r'`);
    expect(await stream.append(a)).toMatchObject({ added: 1 });
    await stream.trim('end');
    expect(
      await run(`SELECT 1 FROM quorate_stream_versions WHERE path LIKE '${id}/%/g%' AND version = 1`),
    ).toHaveLength(0);
  });
}
