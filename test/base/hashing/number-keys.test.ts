import { describe, expect, it, vi } from 'vitest';
import { BoundedLoads, hashKey32, HashRing, MementoHash, spreadOverZones } from 'quorate/hashing';

const nodes = ['a', 'b', 'c'];
const keysOf = (calls: unknown[][]) => [...new Set(calls.map(([key]) => key))];

describe.each([0, 42, 2n ** 63n + 1n])('the key %s arrives unchanged', (key) => {
  it.each(['get', 'getN'] as const)('in %s of the placement of BoundedLoads', (method) => {
    const ring = new HashRing(nodes);
    const lookup = vi.spyOn(ring, method);
    const loads = new BoundedLoads(nodes, { placement: () => ring });
    for (let i = 0; i < 3; i++) loads.acquire(key); // fills the preferred node
    expect(keysOf(lookup.mock.calls)).toEqual([key]);
  });

  it('in the placement of spreadOverZones', () => {
    const ring = new HashRing(nodes);
    const lookup = vi.spyOn(ring, 'getN');
    spreadOverZones(ring, key, 3, String);
    expect(keysOf(lookup.mock.calls)).toEqual([key]);
  });

  it.each(Object.entries({ HashRing, MementoHash }))('in the hash function of %s, from getN', (_, Placement) => {
    const hash = vi.fn(hashKey32);
    new Placement(nodes, { hash }).getN(key, 3);
    expect(keysOf(hash.mock.calls)).toContain(key);
  });
});
