import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { OverloadedError } from 'quorate/core';
import {
  AnchorHash,
  type ConsistentHash,
  HashRing,
  JumpHash,
  KetamaRing,
  Maglev,
  MementoHash,
  MultiProbe,
  NginxRing,
  type Nodes,
  RendezvousHash,
} from 'quorate/hashing';
import { ketamaRing, md5 } from 'quorate/hashing/node';
import {
  ConsistentHashing,
  type ConsistentHashingOptions,
  type Lease,
  NoNodeError,
  RoundRobin,
} from 'quorate/balancer';
import { budget } from '../support/budget.ts';
import { balancerSuite } from './balancer-suite.ts';

type Options = Omit<ConsistentHashingOptions<string | undefined>, 'key'>;
const hashing = (nodes: Iterable<string | readonly [string, number]>, options: Options = {}) =>
  new ConsistentHashing(nodes, { key: (key: string | undefined) => key, ...options });
const KEYS = Array.from({ length: budget(100, 300) }, (_, i) => `key-${i}`);
const NAMES = ['a', 'b', 'c', 'd', 'e'];

/** The tolerance for the shares of a few hundred keys: sampling error plus the unevenness of the virtual nodes. */
const tolerance = (unevenness: number) => (picks: number, share: number) =>
  5 * Math.sqrt(picks * share * (1 - share)) + unevenness * picks * share + 3;

balancerSuite('ConsistentHashing on a ring', {
  make: (nodes) => hashing(nodes),
  context: (i) => `key-${i}`,
  weighted: true,
  lag: tolerance(0.4),
});

balancerSuite('ConsistentHashing on RendezvousHash, with a limit', {
  make: (nodes) => hashing(nodes, { hash: (list) => new RendezvousHash(list), maxInFlight: 100 }),
  context: (i) => `key-${i}`,
  weighted: true,
  lag: tolerance(0),
});

balancerSuite('ConsistentHashing without keys', {
  make: (nodes) => hashing(nodes, { maxInFlight: 100 }),
  context: () => undefined,
  weighted: true,
  lag: () => 2,
});

const algorithms: { readonly name: string; readonly hash: (nodes: Nodes) => ConsistentHash }[] = [
  { name: 'HashRing', hash: (nodes) => new HashRing(nodes) },
  { name: 'RendezvousHash', hash: (nodes) => new RendezvousHash(nodes) },
  { name: 'Maglev', hash: (nodes) => new Maglev(nodes, { tableSize: 251 }) },
  { name: 'KetamaRing', hash: (nodes) => new KetamaRing(nodes, { md5 }) },
  { name: 'NginxRing', hash: (nodes) => new NginxRing(nodes) },
  { name: 'JumpHash', hash: (nodes) => new JumpHash(nodes) },
  { name: 'MultiProbe', hash: (nodes) => new MultiProbe(nodes) },
  { name: 'AnchorHash', hash: (nodes) => new AnchorHash(nodes, { capacity: 20 }) },
  { name: 'MementoHash', hash: (nodes) => new MementoHash(nodes) },
];
const UNWEIGHTED = ['JumpHash', 'MultiProbe', 'AnchorHash', 'MementoHash'];

describe.each(algorithms)('ConsistentHashing on $name', ({ name, hash }) => {
  it('routes keys like the underlying hash', () => {
    const plain = hash(NAMES);
    const balancer = hashing(NAMES, { hash });
    for (const key of KEYS) expect(balancer.pick(key).node).toBe(plain.get(key));
  });

  it('picks the most preferred node that is available and below `maxInFlight`', async () => {
    const plain = hash(NAMES);
    await fc.assert(
      fc.property(fc.array(fc.nat({ max: 40 }), { maxLength: 80 }), fc.integer({ min: 1, max: 4 }), (steps, limit) => {
        const balancer = hashing(NAMES, { hash, maxInFlight: limit });
        const loads = new Map(NAMES.map((node) => [node, 0]));
        const down = new Set<string>();
        const leases: Lease[] = [];
        // Steps below 20 request one of 20 keys, steps below 30 toggle a node's availability, and the rest finish a
        // request.
        for (const step of steps) {
          if (step < 20) {
            const expected = plain
              .getN(`key-${step}`, NAMES.length)
              .find((node) => !down.has(node) && loads.get(node)! < limit);
            if (expected === undefined) {
              expect(() => balancer.pick(`key-${step}`)).toThrow(down.size === 5 ? NoNodeError : OverloadedError);
              continue;
            }
            const lease = balancer.pick(`key-${step}`);
            expect(lease.node).toBe(expected);
            leases.push(lease);
            loads.set(expected, loads.get(expected)! + 1);
          } else if (step < 30) {
            const node = NAMES[step % 5]!;
            const back = down.delete(node);
            if (!back) down.add(node);
            balancer.setAvailable(node, back);
          } else if (leases.length > 0) {
            const [{ node, done }] = leases.splice(step % leases.length, 1) as [Lease];
            done();
            done();
            loads.set(node, loads.get(node)! - 1);
          }
        }
      }),
      { numRuns: budget(10, 30) },
    );
  });

  it('moves only the keys of a node that is down or has weight 0, and restores them on recovery', () => {
    const balancer = hashing(NAMES, { hash });
    const before = KEYS.map((key) => balancer.pick(key).node);
    const expectMovedFrom = (...gone: string[]) =>
      KEYS.forEach((key, i) => {
        const { node } = balancer.pick(key);
        if (gone.includes(before[i]!)) expect(gone).not.toContain(node);
        else expect(node).toBe(before[i]);
      });
    balancer.setAvailable('b', false);
    expectMovedFrom('b');
    balancer.setAvailable('d', false);
    expectMovedFrom('b', 'd');
    balancer.add('e', 0);
    expectMovedFrom('b', 'd', 'e');
    balancer.setAvailable('b', true);
    balancer.setAvailable('d', true);
    balancer.add('e', 1);
    expectMovedFrom();
  });

  it(UNWEIGHTED.includes(name) ? 'refuses weights with the error of the hash' : 'passes weights to the hash', () => {
    const balancer = hashing(NAMES, { hash });
    if (UNWEIGHTED.includes(name)) {
      const before = KEYS.map((key) => balancer.pick(key).node);
      expect(() => balancer.add('a', 2)).toThrow(`weight of a is 2; it must be 1, since ${name} has no weights`);
      expect(() => balancer.add('f', 2)).toThrow(`weight of f is 2`);
      expect(() => hashing([['a', 2]], { hash })).toThrow(`weight of a is 2`);
      expect(balancer.nodes).toEqual(NAMES);
      expect(KEYS.map((key) => balancer.pick(key).node)).toEqual(before);
    } else {
      balancer.add('a', 3);
      const weighted = hash(NAMES.map((node) => [node, node === 'a' ? 3 : 1]));
      for (const key of KEYS) expect(balancer.pick(key).node).toBe(weighted.get(key));
    }
  });
});

describe('ConsistentHashing', () => {
  it('accepts byte arrays as keys', () => {
    const balancer = new ConsistentHashing(NAMES, { key: (text: string) => new TextEncoder().encode(text) });
    for (const key of KEYS) expect(balancer.pick(key).node).toBe(hashing(NAMES).pick(key).node);
  });

  it.each([undefined, ''])('uses round robin for requests whose key is %j', (key) => {
    const balancer = hashing(NAMES);
    const picks = (count: number): string => Array.from({ length: count }, () => balancer.pick(key).node).join('');
    expect(picks(7)).toBe('abcdeab');
    balancer.pick('key-1');
    balancer.setAvailable('d', false);
    expect(picks(3)).toBe('cea');
    balancer.remove('b');
    balancer.add('f', 0);
    balancer.add('g');
    expect(picks(4)).toBe('cega');
  });

  it('routes requests without a key through the `fallback` balancer, within `maxInFlight`', () => {
    const results: unknown[] = [];
    class Watched extends RoundRobin {
      override pick(): Lease {
        return { node: super.pick().node, done: (result) => results.push(result) };
      }
    }
    const balancer = hashing(['a', 'b'], { fallback: new Watched(), maxInFlight: 2 });
    const held = Array.from({ length: 4 }, () => balancer.pick(undefined));
    expect(held.map(({ node }) => node).join('')).toBe('abab');
    expect(() => balancer.pick(undefined)).toThrow(OverloadedError);
    held[1]!.done({ failed: true });
    held[1]!.done();
    expect(results).toEqual([{ failed: true }]);
    balancer.setAvailable('b', false);
    expect(() => balancer.pick(undefined)).toThrow('every available server reached its limit of 2; try again later');
    held[3]!.done(); // a request on the unavailable node
    expect(() => balancer.pick(undefined)).toThrow(OverloadedError);
    balancer.setAvailable('b', true);
    expect([balancer.pick(undefined).node, balancer.pick(undefined).node]).toEqual(['b', 'b']);
  });

  it('counts `pickNode` requests toward `maxInFlight`, and returns undefined at the limit', () => {
    const balancer = hashing(['a', 'b'], { maxInFlight: 2 });
    const open = [balancer.pickNode('a')!, balancer.pickNode('a')!];
    expect(balancer.pickNode('a')).toBeUndefined();
    expect([balancer.pick(undefined).node, balancer.pick('key').node]).toEqual(['b', 'b']);
    open[0]!.done();
    expect(balancer.pick('key').node).toBe('a');
  });

  it('shares the limit between requests with and without keys', () => {
    const balancer = hashing(['a'], { maxInFlight: 2 });
    const first = balancer.pick('key');
    balancer.pick(undefined);
    expect(() => balancer.pick('key')).toThrow(OverloadedError);
    expect(() => balancer.pick(undefined)).toThrow(OverloadedError);
    first.done();
    expect(balancer.pick(undefined).node).toBe('a');
  });

  it('enforces `maxInFlight` on a busy node that is removed and re-added', () => {
    const balancer = hashing(['a'], { maxInFlight: 1 });
    const lease = balancer.pick('key');
    balancer.remove('a');
    balancer.add('a');
    balancer.add('b');
    expect([balancer.pick('key').node, balancer.pickNode('a')]).toEqual(['b', undefined]);
    expect(() => balancer.pick('key')).toThrow(OverloadedError);
    expect(() => balancer.pick(undefined)).toThrow(OverloadedError);
    lease.done();
    expect(balancer.pick(undefined).node).toBe('a');
  });

  it('reuses lease objects when `maxInFlight` is not set', () => {
    const balancer = hashing(['a']);
    expect(balancer.pick('key')).toBe(balancer.pick('key'));
    expect(balancer.pick(undefined)).toBe(balancer.pick(undefined));
  });

  it('spills a hot key over to the next preferred nodes when its node is full', () => {
    const balancer = hashing(NAMES, { maxInFlight: 20 });
    const counts = new Map<string, number>();
    for (let i = 0; i < 100; i++) {
      const { node } = balancer.pick('hot');
      counts.set(node, (counts.get(node) ?? 0) + 1);
    }
    expect([...counts.values()]).toEqual([20, 20, 20, 20, 20]);
    expect([...counts.keys()]).toEqual(new HashRing(NAMES).getN('hot', 5));
  });

  it('refuses a weight that its ring cannot follow', () => {
    expect(() => hashing(Object.entries({ a: 1, light: 0.001 }))).toThrow('weight of light is 0.001');
  });

  it('places keys identically whether a node starts with weight 0 or is set to 0 later', () => {
    const hash = (nodes: Nodes) => new Maglev(nodes, { tableSize: 251 });
    const came = hashing([['a', 5], 'b', 'c'], { hash });
    came.add('a', 0);
    const begun = hashing(['c', ['a', 0], 'b'], { hash });
    for (const key of KEYS) expect(came.pick(key).node).toBe(begun.pick(key).node);
  });

  it('builds the hash with all nodes at once, and skips redundant updates', () => {
    const calls: string[] = [];
    class Watched extends HashRing {
      override add(node: string, weight?: number): void {
        calls.push(`${node} ${weight}`);
        super.add(node, weight);
      }
    }
    const given: unknown[] = [];
    const balancer = hashing(['b', ['a', 0]], { hash: (nodes) => (given.push(nodes), new Watched(nodes)) });
    expect(given).toEqual([
      [
        ['b', 1],
        ['a', 1],
      ],
    ]);
    calls.length = 0;
    balancer.add('b');
    balancer.add('b', 0);
    balancer.setAvailable('b', false);
    balancer.add('a', 1);
    expect(calls).toEqual([]);
    balancer.add('b', 2);
    expect(calls).toEqual(['b 2']);
  });

  it('names the invalid option in its errors', () => {
    for (const maxInFlight of [0, 1.5, NaN])
      expect(() => hashing(['a'], { maxInFlight })).toThrow(`maxInFlight is ${maxInFlight}; it must be a whole number`);
    expect(() => hashing(['a'], { fallback: new RoundRobin(['a']) })).toThrow(
      'fallback is an object; it must be an empty balancer',
    );
    expect(() => hashing(['a'], { hash: () => new HashRing(['b']) })).toThrow(
      'the result of hash() is an object; it must be a ConsistentHash with the given nodes',
    );
  });

  it('rejects a `hash` factory that does not return a ConsistentHash', () => {
    expect(() => new ConsistentHashing(['a'], { key: () => 'k', hash: () => ({}) as never })).toThrow(
      'the result of hash()',
    );
  });
});

it('a slot freed on a draining server is not available to new requests', () => {
  const balancer = new ConsistentHashing(['a', 'b', 'c'], { key: (key: string) => key, maxInFlight: 1 });
  const leases = [...'xyz'].map((key) => balancer.pick(key));
  balancer.add(leases[0]!.node, 0);
  expect(() => balancer.pick('x')).toThrow('every available server');
  leases[0]!.done();
  expect(() => balancer.pick('x')).toThrow('every available server');
});

it('changing a weight gives the same placement as constructing with that weight', () => {
  const options = { key: (key: string) => key };
  const changed = new ConsistentHashing(['a', 'b', 'c'], options);
  changed.pick('x');
  changed.add('b', 2.5);
  const made = new ConsistentHashing(['a', ['b', 2.5], 'c'], options);
  expect(KEYS.map((key) => changed.pick(key).node)).toEqual(KEYS.map((key) => made.pick(key).node));
});

it.each(['removed', 'down'])(
  'finishing a request on a server frees no capacity elsewhere when that server is %s',
  (state) => {
    const balancer = hashing(['a', 'b', 'c'], { maxInFlight: 1 });
    const leases = balancer.nodes.map((node) => balancer.pickNode(node)!);
    if (state === 'removed') balancer.remove('a');
    else balancer.setAvailable('a', false);
    expect(() => balancer.pick('key')).toThrow(OverloadedError);
    leases[0]!.done();
    expect(() => balancer.pick('key')).toThrow(OverloadedError);
  },
);

it('draining a server of a ketama ring moves no keys between the other servers', () => {
  const balancer = hashing(
    NAMES.map((node) => [node, 100] as const),
    { hash: ketamaRing },
  );
  const before = KEYS.map((key) => balancer.pick(key).node);
  balancer.add('a', 0);
  expect(KEYS.filter((key, i) => before[i] !== 'a' && balancer.pick(key).node !== before[i])).toEqual([]);
});

it('a client created while a server is draining places keys like a client created before the drain', () => {
  const [early, late] = [7, 0].map((a) => hashing(Object.entries({ a, b: 100, c: 20, d: 50 }), { hash: ketamaRing }));
  early!.add('a', 0);
  expect(KEYS.map((key) => late!.pick(key).node)).toEqual(KEYS.map((key) => early!.pick(key).node));
});

it('a server that is removed and added again gets its keys back', () => {
  const balancer = hashing(NAMES);
  const before = KEYS.map((key) => balancer.pick(key).node);
  balancer.remove('a');
  balancer.add('a');
  expect(KEYS.map((key) => balancer.pick(key).node)).toEqual(before);
});

it('requests without a key continue their rotation when the next server is removed', () => {
  const balancer = hashing([...'ab']);
  balancer.pick(undefined);
  balancer.remove('b');
  expect(balancer.pick(undefined).node).toBe('a');
});

it('requests without a key follow the weights', () => {
  const balancer = hashing(Object.entries({ stable: 95, canary: 5 }));
  const picks = Array.from({ length: 100 }, () => balancer.pick(undefined).node);
  expect(picks.filter((node) => node === 'canary')).toHaveLength(5);
});

it('names a hash that takes the weights of SRV records when the default ring rejects them', () => {
  expect(() => new ConsistentHashing({ a: 32_767, b: 32_767 }, { key: String })).toThrow('RendezvousHash');
});
