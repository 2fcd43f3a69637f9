import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { isQuorateError } from 'quorate/core';
import { hashKey32, HashRing } from 'quorate/hashing';
import { Rebalancer, ShardMap, type KeyRange, type ShardMapJson } from 'quorate/hashing/sharding';
import { compareKeys } from '../../../src/hashing/sharding/partition.ts';
import { budget } from '../../support/budget.ts';
import { codePoint } from '../../support/code-point.ts';

const anyKey = fc.oneof(fc.string({ unit: codePoint, maxLength: 8 }), fc.uint8Array({ maxLength: 8 }));
const splitKeys = fc
  .uniqueArray(fc.string({ unit: codePoint, minLength: 1, maxLength: 6 }), { maxLength: 12 })
  .map((keys) => keys.sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))));

describe('ShardMap.byHash', () => {
  it('divides the hash space into equal ranges, one per shard', async () => {
    const map = ShardMap.byHash(1000, { seed: 7 });
    await fc.assert(
      fc.property(anyKey, (key) => {
        const { id } = map.locate(key);
        const hash = BigInt(hashKey32(key, 7));
        expect(BigInt(id)).toBe((hash * 1000n) / 2n ** 32n);
      }),
    );
    expect([map.epoch, map.by, map.shards.length, map.nodes]).toEqual([1, 'hash', 1000, []]);
  });

  it("hashes independently of `HashRing`, so one shard's keys spread over all ring nodes", () => {
    const map = ShardMap.byHash(16);
    const ring = new HashRing(['a', 'b', 'c', 'd']);
    const counts = new Map<string, number>();
    for (let i = 0; i < 40_000; i++)
      if (map.locate(`key-${i}`).id === 3) {
        const node = ring.get(`key-${i}`)!;
        counts.set(node, (counts.get(node) ?? 0) + 1);
      }
    for (const node of ring.nodes) expect(counts.get(node)).toBeGreaterThan(300); // out of about 2500
  });

  it('can be assigned nodes from a hash ring through `assignEach`', () => {
    const ring = new HashRing(['a', 'b', 'c']);
    const map = ShardMap.byHash(8).assignEach(({ id }) => ring.getN(`shard-${id}`, 2));
    expect(map.shards.every(({ id, nodes }) => nodes.join() === ring.getN(`shard-${id}`, 2).join())).toBe(true);
    expect([map.epoch, map.nodes]).toEqual([2, ['a', 'b', 'c']]);
  });

  it('rejects `split` and `merge`', () => {
    const map = ShardMap.byHash(2);
    expect(() => map.split(0, 'm')).toThrow('by is "hash"; it must be "range"');
    expect(() => map.merge(0)).toThrow('by is "hash"; it must be "range"');
  });
});

describe('ShardMap.byRange', () => {
  it('places each key in exactly one shard, by UTF-8 byte order', async () => {
    await fc.assert(
      fc.property(splitKeys, anyKey, (splits, key) => {
        const map = ShardMap.byRange(splits);
        const bytes = Buffer.from(key as string);
        const holders = map.shards.filter(({ range }) => {
          const begun = Buffer.compare(Buffer.from(range!.start), bytes) <= 0;
          return begun && (range!.end === null || Buffer.compare(bytes, Buffer.from(range!.end)) < 0);
        });
        expect(holders).toEqual([map.locate(key)]);
      }),
    );
  });

  it('orders astral characters after BMP characters, unlike JavaScript strings', async () => {
    expect('\u{1f600}' < '\uffee').toBe(true);
    const map = ShardMap.byRange(['\uffee', '\u{1f600}']);
    expect(['\uffed', '\uffee', '\u{1f600}', '\u{1f601}'].map((key) => map.locate(key).id)).toEqual([0, 1, 2, 2]);
    await fc.assert(
      fc.property(fc.string({ unit: codePoint }), fc.string({ unit: codePoint }), (a, b) => {
        expect(Math.sign(compareKeys(a, b))).toBe(Buffer.compare(Buffer.from(a), Buffer.from(b)));
      }),
    );
  });

  it('splits a range in two, and restores the original shards by merging the halves', async () => {
    await fc.assert(
      fc.property(splitKeys, fc.string({ unit: codePoint, minLength: 1, maxLength: 6 }), anyKey, (splits, at, key) => {
        const map = ShardMap.byRange(splits).assignEach(() => ['a', 'b']);
        fc.pre(!splits.includes(at));
        const { id } = map.locate(at);
        const split = map.split(id, at);
        const fresh = split.locate(at);
        expect([split.epoch, fresh.id, fresh.range!.start]).toEqual([3, splits.length + 1, at]);
        expect([split.locate(key).id]).toEqual(
          map.locate(key).id !== id || Buffer.compare(Buffer.from(key as string), Buffer.from(at)) < 0
            ? [map.locate(key).id]
            : [fresh.id],
        );
        const merged = split.merge(id);
        expect([merged.epoch, merged.shards]).toEqual([4, map.shards]);
        expect(merged.hasSameShards(map)).toBe(true);
        // The id of the merged shard is not reused.
        expect([merged.shard(fresh.id), merged.split(id, at).locate(at).id]).toEqual([undefined, fresh.id + 1]);
      }),
    );
  });

  it('rejects a split key that is not strictly inside the shard, and invalid merges', () => {
    const map = ShardMap.byRange(['g', 'p']).assign(0, ['a', 'b']).assign(1, ['b', 'a']).assign(2, ['a']);
    for (const at of ['g', 'f', 'p', 'z'])
      expect(() => map.split(1, at)).toThrow(`at is "${at}"; it must be a key within`);
    for (const at of ['', '\ud800', 'x'.repeat(4097)]) expect(() => map.split(2, at)).toThrow('at is');
    expect(map.merge(0).shard(0)!.nodes).toEqual(['a', 'b']);
    expect(() => map.merge(1)).toThrow('on the same nodes as shard 2; move the replicas first');
    expect(() => map.merge(2)).toThrow('a shard other than the last');
    expect(() => map.merge(9)).toThrow('id is 9');
  });

  it.each([[['a']], [['a', 'b', 'c']], [['a', 'c']], [[]]])(
    'refuses to merge a shard on nodes a, b with a shard on %j',
    (other) => {
      const map = ShardMap.byRange(['g']).assign(0, ['a', 'b']).assign(1, other);
      expect(() => map.merge(0)).toThrow('on the same nodes as shard 1; move the replicas first');
    },
  );

  it('never reuses a shard id, in any sequence of splits and merges', async () => {
    const step = fc.tuple(fc.boolean(), fc.nat());
    /** A key in the middle of a range, where keys are numbers of ten digits. */
    const middleOf = ({ start, end }: KeyRange): string =>
      String(Math.floor((Number(start) + Number(end ?? 1e9)) / 2)).padStart(10, '0');
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        let map = ShardMap.byRange(['0300000000', '0600000000']);
        const used = new Set([0, 1, 2]);
        for (const [isSplit, which] of steps) {
          const { id, range } = map.shards[which % map.shards.length]!;
          if (isSplit) {
            map = map.split(id, middleOf(range!));
            const added = map.shards.filter((shard) => !used.has(shard.id));
            expect(added).toHaveLength(1);
            used.add(added[0]!.id);
          } else if (range!.end !== null) map = map.merge(id);
          expect(new Set(map.shards.map((shard) => shard.id)).size).toBe(map.shards.length);
          expect(ShardMap.from(map.toJSON()).shards).toEqual(map.shards);
          for (const shard of map.shards)
            expect([map.shard(shard.id), map.locate(shard.range!.start)]).toEqual([shard, shard]);
        }
      }),
    );
  });

  it('reuses the shard objects that a split or merge does not affect', () => {
    const map = ShardMap.byRange(['g', 'p']);
    const split = map.split(1, 'k');
    expect([split.shards[0], split.shards[3]]).toEqual([map.shards[0], map.shards[2]]);
    expect(split.shards[0]).toBe(map.shards[0]);
    expect(split.shards[3]).toBe(map.shards[2]);
    expect(split.merge(1).shards[2]).toBe(map.shards[2]);
  });

  it('rejects split keys that are not strictly ascending', () => {
    for (const splits of [['b', 'a'], ['a', 'a'], [''], ['\u{1f600}', '\uffee']])
      expect(() => ShardMap.byRange(splits)).toThrow('split key is');
  });
});

describe('updating a shard map', () => {
  const map = ShardMap.byHash(3).assign(0, ['a', 'b']);

  it('returns a new map with the next epoch, and leaves the original unchanged', () => {
    const next = map.move(
      { shard: 0, from: 'a', to: 'c' },
      { shard: 1, from: null, to: 'c' },
      { shard: 0, from: 'b', to: null },
    );
    expect([next.epoch, next.shards.map(({ nodes }) => nodes)]).toEqual([3, [['c'], ['c'], []]]);
    expect([map.epoch, map.shard(0)!.nodes]).toEqual([2, ['a', 'b']]);
    expect(next.shards[2]).toBe(map.shards[2]);
  });

  it('accepts a very long plan as an array', () => {
    const count = budget(2048, 65_536);
    const empty = ShardMap.byHash(count);
    const plan = ['a', 'b'].flatMap((to) => empty.shards.map(({ id }) => ({ shard: id, from: null, to })));
    expect(empty.move(plan).shards.every(({ nodes }) => nodes.join() === 'a,b')).toBe(true);
    expect(new Rebalancer(empty, plan).status().waiting).toBe(2 * count);
  });

  it('throws on in-place mutation', () => {
    expect(() => (map.shards as unknown[]).push(1)).toThrow(TypeError);
    expect(() => (map.locate('key').nodes as string[]).push('z')).toThrow(TypeError);
  });

  it.each([
    ['an unknown shard', () => map.assign(3, ['a']), 'id is 3'],
    ['a duplicate node', () => map.assign(0, ['a', 'a']), 'replicas must be on different nodes'],
    ['an empty node name', () => map.assign(0, ['']), 'node is ""'],
    [
      'too many replicas',
      () =>
        map.assign(
          0,
          Array.from({ length: 65 }, (_, i) => `n${i}`),
        ),
      'number of replicas is 65',
    ],
    ['a move from a node that lacks the shard', () => map.move({ shard: 0, from: 'z', to: 'c' }), 'from is "z"'],
    ['a move to a node that already has the shard', () => map.move({ shard: 0, from: 'a', to: 'b' }), 'to is "b"'],
    ['a shard count of 0', () => ShardMap.byHash(0), 'count is 0'],
    ['too many shards', () => ShardMap.byHash(65_537), 'count is 65537'],
    ['a negative seed', () => ShardMap.byHash(1, { seed: -1 }), 'seed is -1'],
  ])('rejects %s', (_, change, message) => {
    expect(change).toThrow(message);
  });
});

describe('shard map JSON', () => {
  const replicas = fc.uniqueArray(fc.constantFrom('a', 'b', 'c', 'ä'), { maxLength: 3 });
  const maps = fc.oneof(
    fc.tuple(fc.integer({ min: 1, max: 20 }), fc.nat()).map(([count, seed]) => ShardMap.byHash(count, { seed })),
    splitKeys.map((splits) => ShardMap.byRange(splits)),
  );

  it('round-trips any map', async () => {
    await fc.assert(
      fc.property(maps, fc.iterator(replicas, { minLength: Infinity }), anyKey, (empty, nodes, key) => {
        const map = empty.assignEach(() => nodes.next().value as string[]);
        const back = ShardMap.from(JSON.parse(JSON.stringify(map)));
        expect([back.epoch, back.by, back.shards]).toEqual([map.epoch, map.by, map.shards]);
        expect([back.toJSON(), back.locate(key), back.hasSameShards(map)]).toEqual([
          map.toJSON(),
          map.locate(key),
          true,
        ]);
      }),
    );
  });

  it('stores each node name only once', () => {
    expect(ShardMap.byHash(2).assign(0, ['b', 'a']).assign(1, ['b']).toJSON()).toEqual({
      epoch: 3,
      by: 'hash',
      seed: 1,
      nodes: ['a', 'b'],
      shards: [[1, 0], [1]],
    } satisfies ShardMapJson);
  });

  it('ShardMap.from refuses unknown keys, in a map and in its shards', () => {
    const byRange = ShardMap.byRange().toJSON();
    expect(() => ShardMap.from({ ...ShardMap.byHash(2).toJSON(), replicas: 3 })).toThrow('without "replicas"');
    expect(() => ShardMap.from({ ...byRange, seed: 1 })).toThrow('a shard map by range must be without "seed"');
    const shards = [{ id: 0, start: '', end: 'm', nodes: [] }];
    expect(() => ShardMap.from({ ...byRange, shards })).toThrow('shards[0] must be without "end"');
  });

  const hash = { epoch: 1, by: 'hash', seed: 0, nodes: ['a', 'b'], shards: [[0], [1]] };
  const shard = { id: 0, start: '', nodes: [0] };
  const range = {
    epoch: 1,
    by: 'range',
    nextId: 9,
    nodes: ['a', 'b'],
    shards: [shard, { id: 1, start: 'm', nodes: [] }],
  };
  it.each([
    null,
    7,
    [hash],
    { ...hash, epoch: 0 },
    { ...hash, epoch: 2 ** 53 },
    { ...hash, epoch: '1' },
    { ...hash, by: 'luck' },
    { ...hash, seed: 1.5 },
    { ...hash, nodes: { length: 2 } },
    { ...hash, nodes: ['a', 'a'] },
    { ...hash, nodes: ['a', ''] },
    { ...hash, nodes: ['a', 'x'.repeat(1025)] },
    { ...hash, nodes: new Array<string>(2) },
    { ...hash, nodes: Array.from({ length: 65_537 }, (_, i) => `n${i}`) },
    { ...hash, shards: [] },
    { ...hash, shards: [[2]] },
    { ...hash, shards: [[-1]] },
    { ...hash, shards: [[0, 0]] },
    { ...hash, shards: [['a']] },
    { ...hash, shards: [Array.from({ length: 65 }, (_, i) => i)] },
    { ...hash, shards: Array.from({ length: 65_537 }, () => []) },
    { ...range, nextId: 1 },
    { ...range, shards: [{ ...shard, start: 'a' }] },
    { ...range, shards: [shard, { ...shard, start: 'm' }] },
    { ...range, shards: [shard, { id: 1, start: '', nodes: [] }] },
    { ...range, shards: [shard, { id: 1, start: '\udc00', nodes: [] }] },
    { ...range, shards: [...range.shards, { id: 2, start: 'b', nodes: [] }] },
    { ...range, shards: [shard, null] },
    { ...range, shards: [[0]] },
  ])('ShardMap.from rejects malformed input (%#)', (value) => {
    expect(() => ShardMap.from(value)).toThrow(expect.toSatisfy((error) => isQuorateError(error, 'malformed')));
  });

  it('ShardMap.from throws only `malformed` errors on arbitrary input', async () => {
    const seeds = [hash, range].map((map) => JSON.stringify(map));
    const damaged = fc
      .tuple(fc.constantFrom(...seeds), fc.nat(), fc.nat(), fc.string({ maxLength: 3 }))
      .map(
        ([text, from, length, by]) =>
          text.slice(0, from % text.length) + by + text.slice((from % text.length) + (length % 5)),
      );
    await fc.assert(
      fc.property(fc.oneof(fc.jsonValue(), fc.anything(), damaged.map(tryParse)), (value) => {
        try {
          ShardMap.from(value).locate('key');
        } catch (error) {
          expect(isQuorateError(error, 'malformed')).toBe(true);
        }
      }),
      { numRuns: budget(60, 1000) },
    );
  });
});

function tryParse(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return text;
  }
}

it('a map restored from JSON does not reuse the id of a merged shard', () => {
  const merged = ShardMap.byRange(['g', 'p']).split(2, 't').merge(2);
  expect(
    ShardMap.from(merged.toJSON())
      .split(0, 'c')
      .shards.map(({ id }) => id),
  ).toEqual([0, 4, 1, 2]);
});

it('a map from JSON keeps its seed and the order of replicas', () => {
  const map = ShardMap.byHash(7, { seed: 99 }).assignEach(() => ['c', 'a', 'b']);
  const copy = ShardMap.from(map.toJSON());
  const keys = [...'abcdefghij'];
  expect(keys.map((key) => copy.locate(key))).toEqual(keys.map((key) => map.locate(key)));
});

it('hasSameShards is false if just a seed, a boundary or an id differs', () => {
  const ranges = ShardMap.byRange(['g', 'p']);
  expect(ShardMap.byHash(3).hasSameShards(ShardMap.byHash(3, { seed: 2 }))).toBe(false);
  expect(ranges.hasSameShards(ShardMap.byRange(['g', 'q']))).toBe(false);
  expect(ranges.hasSameShards(ranges.merge(1).split(1, 'p'))).toBe(false);
});
