import { expect, it, onTestFinished } from 'vitest';
import { sqlStreams } from '../../../../src/entries/stream/sql.js';
import type { DatabasesHere } from '../../transaction/databases.js';
import { dataOf, intercepted, newName, streamOn } from './bench.js';

const versioned = { versioned: true };

export function appendCases(here: DatabasesHere): void {
  it('leave it usable after a conflict and a repeated id, and show it its own records', async () => {
    const stream = await streamOn(here.database, newName(), versioned);
    await stream.append({ id: 'a', key: 'k', data: 'a' });
    const engine = sqlStreams({ database: here.database }).engine;
    onTestFinished(() => engine.close());
    const info = (await engine.list()).find(({ name }) => name === stream.name)!;
    await here.database.transaction(async (query) => {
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

  it('are erased and deleted also before anybody has read them', async () => {
    const stream = await streamOn(here.database, newName(), versioned);
    const append = (key: string) =>
      here.database.transaction((query) => stream.append({ key, data: 'secret' }, { query }));
    const left = () =>
      here.database.connection((query) =>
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

  it('gives no emptied rows to a reader that a trim overtakes', async () => {
    const stream = await streamOn(here.database);
    await stream.append({ data: 'a' });
    const overtaken = intercepted(here.open(), (text, send) =>
      text.includes('AND place <= ') ? stream.trim('end').then(send) : send(),
    );
    await expect(dataOf(await streamOn(overtaken, stream.name))).rejects.toMatchObject({ code: 'trimmed' });
  });
}
