import { describe, expect, it, vi } from 'vitest';
import { BoundedLoads, hashKey32, HashRing, MementoHash, spreadOverZones } from 'quorate/hashing';

const nodes = ['a', 'b', 'c'];
const keysOf = (calls: unknown[][]) => [...new Set(calls.map(([key]) => key))];

describe.each([0, 42, 2n ** 63n + 1n])('the numeric key %s', (key) => {
  it.each(['get', 'getN'] as const)('BoundedLoads passes the key unchanged to `%s` of its placement', (method) => {
    const ring = new HashRing(nodes);
    const lookup = vi.spyOn(ring, method);
    const loads = new BoundedLoads(nodes, { placement: () => ring });
    for (let i = 0; i < 3; i++) loads.acquire(key); // fills the preferred node
    expect(keysOf(lookup.mock.calls)).toEqual([key]);
  });

  it('spreadOverZones passes the key to `HashRing.getN` without converting it to a string', () => {
    const ring = new HashRing(nodes);
    const lookup = vi.spyOn(ring, 'getN');
    spreadOverZones(ring, key, 3, String);
    expect(keysOf(lookup.mock.calls)).toEqual([key]);
  });

  it.each(Object.entries({ HashRing, MementoHash }))(
    '%s.getN passes the key unchanged to the hash function',
    (_, Placement) => {
      const hash = vi.fn(hashKey32);
      new Placement(nodes, { hash }).getN(key, 3);
      expect(keysOf(hash.mock.calls)).toContain(key);
    },
  );
});
