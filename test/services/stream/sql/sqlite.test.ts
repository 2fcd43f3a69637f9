import { DatabaseSync } from 'node:sqlite';
import { describe, expect, it } from 'vitest';
import { memoryStore } from '../../../../src/entries/coordination.ts';
import { sqliteDatabase } from '../../../../src/entries/sql.ts';
import { sqlStreams } from '../../../../src/entries/stream/sql.ts';
import { dataOf, streamOn } from './fixtures.ts';

const inMemory = () => sqliteDatabase(new DatabaseSync(':memory:'));

describe('streams in SQLite', () => {
  it('stores all 1,001 records of a transaction ahead of a later append', async () => {
    const database = inMemory();
    const stream = await streamOn(database);
    const data = Array.from({ length: 1001 }, (_, at) => `${at}`);
    await database.transaction(async (query) => {
      for (const some of [data.slice(0, 1000), data.slice(1000)])
        await stream.append(
          some.map((data) => ({ data })),
          { query },
        );
    });
    await stream.append({ data: 'direct' });
    expect(await dataOf(stream)).toEqual([...data, 'direct']);
  });

  it('recreates a stream after its first transaction rolls back, keeping only committed records', async () => {
    const database = inMemory();
    const stream = await streamOn(database);
    const undone = database.transaction(async (query) => {
      await stream.append({ data: 'undone' }, { query });
      throw new Error('undone');
    });
    await expect(undone).rejects.toThrow('undone');
    await database.transaction((query) => stream.append({ data: 'kept' }, { query }));
    expect(await dataOf(stream)).toEqual(['kept']);
  });

  it('counts pending records against `maxBytes`', async () => {
    const database = inMemory();
    const stream = await streamOn(database, 'full', { versioned: true, maxBytes: 300 });
    const append = () => database.transaction((query) => stream.append({ key: 'k', data: 'x'.repeat(100) }, { query }));
    await append();
    await expect(append()).rejects.toMatchObject({ code: 'stream-full' });
  });

  it('empties the rows of trimmed records, and deletes them after the deduplication window', async () => {
    const database = inMemory();
    const stream = await streamOn(database);
    const run = (text: string) => database.connection((query) => query(text));
    await stream.append(['old', 'young'].map((id) => ({ id, data: id })));
    await run("UPDATE quorate_stream_records SET appended_at = appended_at - 120001 WHERE id = 'old'");
    await stream.trim('end');
    expect(await run('SELECT id, data FROM quorate_stream_records')).toEqual([{ id: 'young', data: '' }]);
    expect(await stream.append({ id: 'young', data: '' })).toMatchObject({ added: 0 });
  });

  it('keeps groups in a custom `store`, and does not close that store', async () => {
    const [database, store] = [inMemory(), memoryStore()];
    const streams = sqlStreams({ database, store });
    await streams.stream('s').group('g').pause();
    await streams.close();
    expect((await store.list('stream/')).entries).toHaveLength(1);
    expect(streams.schema.join()).not.toContain('_entries');
  });
});
