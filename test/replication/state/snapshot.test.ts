import { describe, expect, it } from 'vitest';
import { ChangeLog } from '../../../src/replication/state/change-log.ts';
import { map, type ReplicatedMap } from '../../../src/replication/state/collections/map.ts';
import { defineState } from '../../../src/replication/state/define.ts';
import { Store } from '../../../src/replication/state/store.ts';
import { encodeSnapshot, readSnapshot, type NamedCollection } from '../../../src/replication/state/snapshot.ts';
import { budget } from '../../support/budget.ts';

const head = { time: 5, programs: { a: ['put'] } };

/** Returns a writable map with `entries` entries of `bytes` bytes each. */
function valuesWith(entries: number, bytes: number): NamedCollection & { readonly collection: ReplicatedMap } {
  const collection = map().create(Object.assign(new ChangeLog(), { requireOpen() {} }));
  for (let i = 0; i < entries; i++) collection.set(`${i}`, 'x'.repeat(bytes));
  return { name: 'values', kind: 'map', collection };
}

async function* from(chunks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* chunks;
}

function into(named: NamedCollection) {
  return { collections: [named], collection: () => named.collection, declared: () => named.collection };
}

const noYield = async (): Promise<void> => {};

describe('a snapshot of a state', () => {
  it('is split into chunks of about 64 KiB, or one entry each if entries are larger', async () => {
    const many = Array.from(encodeSnapshot(head, [valuesWith(1000, 1000)]), ({ length }) => length);
    expect(many).toHaveLength(1 + 16);
    expect(Math.max(...many)).toBeLessThan(67_000);
    const few = Array.from(encodeSnapshot(head, [valuesWith(3, 500_000)]), ({ length }) => length);
    expect(few).toHaveLength(1 + 3);
  });

  it('is unaffected by changes made while it is being read', async () => {
    const source = valuesWith(1000, 1000);
    const chunks = encodeSnapshot(head, [source]);
    const read = valuesWith(0, 0);
    const changing = async function* (): AsyncGenerator<Uint8Array> {
      for (const chunk of chunks) {
        source.collection.delete(`${source.collection.size - 1}`);
        source.collection.set('0', 'changed');
        yield chunk;
      }
    };
    expect(await readSnapshot(changing(), into(read), noYield)).toEqual(head);
    expect([...read.collection]).toEqual([...valuesWith(1000, 1000).collection]);
  });

  it('can be read in chunks of any size', async () => {
    const all = Buffer.concat([...encodeSnapshot(head, [valuesWith(200, 1000)])]);
    for (const size of [...budget([13], [1, 3]), 1000, 70_000, all.length]) {
      const read = valuesWith(0, 0);
      const chunksOfSize = Array.from({ length: Math.ceil(all.length / size) }, (_, i) =>
        all.subarray(i * size, (i + 1) * size),
      );
      expect(await readSnapshot(from(chunksOfSize), into(read), noYield)).toEqual(head);
      expect(read.collection.size).toBe(200);
    }
  });

  it('is loaded and indexed in small steps, yielding after each', async () => {
    const [source, { collection, ...read }] = [valuesWith(3000, 1), valuesWith(0, 0)];
    const keys = [...source.collection.keys()];
    const [loaded, found] = [[0], [0]];
    const recordProgress = async (): Promise<void> => {
      loaded.push(collection.size);
      found.push(keys.filter((key) => collection.has(key)).length);
    };
    await readSnapshot(from(encodeSnapshot(head, [source])), into({ ...read, collection }), recordProgress);
    await recordProgress();
    expect(found.at(-1)).toBe(3000);
    const longest = (sizes: number[]): number => Math.max(...sizes.map((size, i) => size - (sizes[i - 1] ?? 0)));
    expect(Math.max(longest(loaded), longest(found))).toBeLessThan(200);
  });

  it('uses format 2 if batches are enabled, and format 1 otherwise', () => {
    const formats = [false, true].map((batches) => [...encodeSnapshot({ ...head, batches }, [])][0]![4]);
    expect(formats).toEqual([1, 2]);
  });

  it.each<[string, (chunks: Uint8Array[]) => Uint8Array[], string]>([
    ['nothing', () => [], 'the snapshot is empty'],
    ['truncated data', (chunks) => [chunks[0]!, chunks[1]!.subarray(0, 50)], 'is cut off'],
    ['a newer format', ([first]) => [first!.with(4, 4)], 'has format 4, and this version of quorate reads up to 3'],
  ])('is rejected as malformed if it contains %s', async (_, damage, message) => {
    const chunks = damage([...encodeSnapshot(head, [valuesWith(10, 10)])]);
    await expect(readSnapshot(from(chunks), into(valuesWith(0, 0)), noYield)).rejects.toThrow(
      expect.objectContaining({ code: 'malformed', message: expect.stringContaining(message) }),
    );
  });
});

it('a snapshot is rejected if a collection of the same name has a different kind', async () => {
  const chunks = encodeSnapshot(head, [{ ...valuesWith(1, 1), kind: 'queue' }]);
  const store = new Store(defineState({ values: map() }, {}), null);
  await expect(readSnapshot(from([...chunks]), store, noYield)).rejects.toMatchObject({
    code: 'unknown-collection',
  });
});
