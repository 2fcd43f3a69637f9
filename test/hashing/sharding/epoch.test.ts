import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import {
  checkEpoch,
  EpochMismatchError,
  newerMap,
  planMoves,
  rebalance,
  Rebalancer,
  ShardMap,
} from 'quorate/hashing/sharding';

describe('checkEpoch', () => {
  it('accepts equal epochs', () => {
    expect(() => checkEpoch(7, 7)).not.toThrow();
  });

  it.each([
    [6, 7, 'stale-epoch'],
    [8, 7, 'unknown-epoch'],
  ])('rejects epoch %i when the local epoch is %i', (theirs, ours, code) => {
    const error = thrownBy(() => checkEpoch(theirs, ours));
    expect(error).toBeInstanceOf(EpochMismatchError);
    expect(error).toMatchObject({ code, theirs, ours, outcome: 'failed' });
  });

  it.each([undefined, '7', 0, 1.5, Number.NaN, 2 ** 53])('refuses %s as malformed', (theirs) => {
    expect(thrownBy(() => checkEpoch(theirs, 7))).toMatchObject({ code: 'malformed' });
  });
});

describe('newerMap', () => {
  const history = [ShardMap.byHash(4)];
  for (let i = 0; i < 5; i++) history.push(history[i]!.assign(i % 4, [`node-${i}`]));

  it('keeps the map with the highest epoch, in whatever order maps arrive', async () => {
    await fc.assert(
      fc.property(fc.shuffledSubarray(history, { minLength: 1 }), (arriving) => {
        let mine = arriving[0]!;
        for (const map of arriving) {
          const next = newerMap(mine, map);
          expect(next.epoch).toBe(Math.max(mine.epoch, map.epoch));
          mine = next;
        }
      }),
    );
  });

  it('throws `epoch-conflict` only if two maps with the same epoch differ', () => {
    const ours = history[2]!;
    expect(newerMap(ours, ShardMap.from(ours.toJSON()))).toBe(ours);
    expect(thrownBy(() => newerMap(ours, history[1]!.assign(0, ['other'])))).toMatchObject({ code: 'epoch-conflict' });
  });
});

function thrownBy(call: () => void): unknown {
  try {
    call();
  } catch (error) {
    return error;
  }
  throw new Error('nothing was thrown');
}

describe('plain JSON passed instead of a ShardMap', () => {
  const map = ShardMap.byHash(4).assignEach(() => ['a']);
  const json = JSON.parse(JSON.stringify(map.assign(0, ['b']))) as ShardMap;

  it.each([
    ['newerMap', () => newerMap(map, json)],
    ['planMoves', () => planMoves(map, json)],
    ['rebalance', () => rebalance(json, ['a'])],
    ['Rebalancer', () => new Rebalancer(json, [])],
  ])('%s rejects plain JSON, and suggests ShardMap.from', (_, call) => {
    expect(call).toThrow('it must be a ShardMap; to parse JSON, use ShardMap.from(json)');
  });

  it('ShardMap.from accepts both JSON and an existing map', () => {
    expect(newerMap(map, ShardMap.from(json)).shards[0]!.nodes).toEqual(['b']);
    expect(ShardMap.from(map)).toBe(map);
  });
});

it('`ShardMap.byRange` and `rebalance` reject split keys and zones of the wrong type', () => {
  expect(() => ShardMap.byRange('gp')).toThrow('splitKeys is "gp"; it must be a list of keys, such as an array');
  const options = { replicas: 1, zoneOf: () => undefined as never };
  expect(() => rebalance(ShardMap.byHash(4), ['a'], options)).toThrow(
    'zoneOf("a") is undefined; it must be the name of a zone',
  );
});
