import * as fc from 'fast-check';
import { describe, expect, it, vi } from 'vitest';
import {
  AnchorHash,
  BoundedLoads,
  HashRing,
  JumpHash,
  type Lease,
  Maglev,
  MementoHash,
  MultiProbe,
  type Nodes,
  RendezvousHash,
} from 'quorate/hashing';
import { budget } from '../support/budget.ts';
import { names } from './moved-keys.ts';

const placements = [
  { name: 'HashRing', placement: (nodes: Nodes) => new HashRing(nodes) },
  { name: 'RendezvousHash', placement: (nodes: Nodes) => new RendezvousHash(nodes) },
  { name: 'Maglev', placement: (nodes: Nodes) => new Maglev(nodes, { tableSize: 251 }) },
  { name: 'JumpHash', placement: (nodes: Nodes) => new JumpHash(nodes) },
  { name: 'MultiProbe', placement: (nodes: Nodes) => new MultiProbe(nodes) },
  { name: 'AnchorHash', placement: (nodes: Nodes) => new AnchorHash(nodes, { capacity: 50 }) },
  { name: 'MementoHash', placement: (nodes: Nodes) => new MementoHash(nodes) },
];

describe.each(placements)('bounded loads on $name', ({ placement }) => {
  it('assigns a key to its most preferred node that is below capacity', async () => {
    // A number below 12 acquires a lease for one of twelve keys; any other number releases a lease.
    const step = fc.nat({ max: 20 });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 120 }), fc.constantFrom(0, 0.1, 0.25, 1), (steps, epsilon) => {
        const bounded = new BoundedLoads(names(7), { epsilon, placement });
        const plain = placement(names(7));
        const loads = new Map(names(7).map((node) => [node, 0]));
        const leases: Lease[] = [];
        for (const choice of steps) {
          if (choice < 12) {
            const capacity = Math.ceil((1 + epsilon) * (leases.length + 1) * (1 / 7));
            const expected = plain.getN(`key-${choice}`, 7).find((node) => loads.get(node)! < capacity)!;
            expect(bounded.peek(`key-${choice}`)).toBe(expected);
            leases.push(bounded.acquire(`key-${choice}`)!);
            loads.set(expected, loads.get(expected)! + 1);
          } else if (leases.length > 0) {
            const [{ node, done }] = leases.splice(choice % leases.length, 1) as [Lease];
            done();
            done();
            loads.set(node, loads.get(node)! - 1);
          }
          expect(bounded.loads).toEqual(loads);
        }
      }),
      { numRuns: budget(12, 40) },
    );
  });

  it('spreads a hot key over several nodes', () => {
    const bounded = new BoundedLoads(names(10), { placement });
    for (let i = 0; i < 1000; i++) bounded.acquire('hot');
    expect(Math.max(...bounded.loads.values())).toBe(125);
  });
});

describe('BoundedLoads', () => {
  it('keeps a key on its ring node while that node has capacity', () => {
    const bounded = new BoundedLoads(names(5));
    const ring = new HashRing(names(5));
    for (let i = 0; i < 500; i++) {
      const { node, done } = bounded.acquire(`key-${i}`)!;
      expect(node).toBe(ring.get(`key-${i}`));
      done();
    }
    expect([...bounded.loads.values()]).toEqual([0, 0, 0, 0, 0]);
  });

  it('does not sort node names while nodes are being added', () => {
    const bounded = new BoundedLoads();
    const sort = vi.spyOn(Array.prototype, 'sort');
    for (const node of names(100)) bounded.add(node);
    const sorts = sort.mock.calls.length;
    sort.mockRestore();
    expect(sorts).toBe(0);
  });

  it('bounds the load of each node in proportion to its weight', () => {
    const nodes: [string, number][] = [
      ['light', 1],
      ['heavy', 3],
      ['idle', 0],
    ];
    const bounded = new BoundedLoads(nodes, { epsilon: 0 });
    for (let i = 0; i < 400; i++) bounded.acquire('hot');
    expect(Object.fromEntries(bounded.loads)).toEqual({ heavy: 300, idle: 0, light: 100 });
    bounded.add('light', 3);
    expect(bounded.loads.get('light')).toBe(100);
    for (let i = 0; i < 200; i++) expect(bounded.acquire('hot')!.node).toBe('light');
    expect(() => bounded.add('light', -1)).toThrow('weight of light is -1');
    expect(bounded.loads.get('light')).toBe(300);
  });

  it('drops the load of a removed node, and ignores late releases of its leases', () => {
    const bounded = new BoundedLoads(['a', 'b']);
    const leases = Array.from({ length: 10 }, (_, i) => bounded.acquire(`key-${i}`)!);
    const of = (node: string): number => leases.filter((lease) => lease.node === node).length;
    expect(Object.fromEntries(bounded.loads)).toEqual({ a: of('a'), b: of('b') });
    expect([bounded.remove('a'), bounded.remove('a')]).toEqual([true, false]);
    expect(bounded.nodes).toEqual(['b']);
    bounded.add('a');
    const again = Array.from({ length: 10 }, (_, i) => bounded.acquire(`other-${i}`)!);
    const inA = again.filter(({ node }) => node === 'a').length;
    for (const { done } of leases) done();
    expect(Object.fromEntries(bounded.loads)).toEqual({ a: inA, b: 10 - inA });
    for (const { done } of [...again, ...again]) done();
    expect(Object.fromEntries(bounded.loads)).toEqual({ a: 0, b: 0 });
  });

  it('keeps the total load correct after removing a node with outstanding leases', () => {
    const bounded = new BoundedLoads(['a', 'b', 'c'], { epsilon: 0 });
    const leases = Array.from({ length: 30 }, () => bounded.acquire('hot')!);
    bounded.remove('a');
    const afterwards = Array.from({ length: 10 }, () => bounded.acquire('hot')!);
    expect(Object.fromEntries(bounded.loads)).toEqual({ b: 15, c: 15 });
    bounded.add('a');
    for (const { done } of [...leases, ...afterwards]) done();
    for (let i = 0; i < 30; i++) bounded.acquire('hot');
    expect(Object.fromEntries(bounded.loads)).toEqual({ a: 10, b: 10, c: 10 });
  });

  it('returns undefined while no node has a positive weight', () => {
    const bounded = new BoundedLoads();
    expect([bounded.acquire('key'), bounded.peek('key')]).toEqual([undefined, undefined]);
    bounded.add('idle', 0);
    expect(bounded.acquire('key')).toBeUndefined();
    expect([...bounded.loads]).toEqual([['idle', 0]]);
  });

  it('`peek` does not change the loads', () => {
    const bounded = new BoundedLoads(['a', 'b']);
    const before = bounded.loads;
    for (let i = 0; i < 100; i++) bounded.peek('hot');
    expect(bounded.loads).toEqual(before);
  });

  it('rejects a placement whose nodes differ from the given nodes', () => {
    const placement = (): HashRing => new HashRing(['a', 'b']);
    expect(() => new BoundedLoads(['a'], { placement })).toThrow('placement is a function; it must be a function that');
    expect(new BoundedLoads(['b', 'a', 'b'], { placement }).nodes).toEqual(['a', 'b']);
  });

  it('rejects a negative epsilon', () => {
    expect(() => new BoundedLoads([], { epsilon: -0.1 })).toThrow(
      'epsilon is -0.1; it must be a number from 0 to 1000',
    );
  });
});

it.each<[string, (loads: BoundedLoads) => unknown, Record<string, number>]>([
  ['comes', (loads) => loads.add('d', 4), { a: 3, b: 3, c: 6, d: 12 }],
  ['goes', (loads) => loads.remove('c'), { a: 12, b: 12 }],
  ['changes weight', (loads) => loads.add('c', 6), { a: 3, b: 3, c: 18 }],
])('load bounds are recomputed when a node %s after the first request', (_, change, expected) => {
  const loads = new BoundedLoads(['a', 'b', ['c', 2]], { epsilon: 0 });
  loads.acquire('hot')!.done();
  change(loads);
  for (let i = 0; i < 24; i++) loads.acquire('hot');
  expect(Object.fromEntries(loads.loads)).toEqual(expected);
});

it('`BoundedLoads` stays unchanged when its placement refuses a weight', () => {
  const loads = new BoundedLoads(['a']);
  expect(() => loads.add('light', 0.001)).toThrow('weight of light is 0.001');
  expect([...loads.loads.keys()]).toEqual(['a']);
});

it('`BoundedLoads` overloads the preferred node if a custom placement never picks the others', () => {
  const placement = (): HashRing => new HashRing({ a: 1, unused: 0 });
  const loads = new BoundedLoads(['a', 'unused'], { epsilon: 0, placement });
  for (let i = 0; i < 10; i++) expect(loads.acquire('key')?.node).toBe('a');
});
