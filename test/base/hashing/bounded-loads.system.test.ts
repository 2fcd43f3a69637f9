import { describe, expect, it } from 'vitest';
import { BoundedLoads } from 'quorate/hashing';

describe('BoundedLoads', () => {
  it("overloads the preferred node if the other node's weight rounds to zero", () => {
    // A weight of 0.001 times 160 virtual nodes rounds to zero.
    const bounded = new BoundedLoads(
      [
        ['a', 1],
        ['faint', 0.001],
      ],
      { epsilon: 0 },
    );
    for (let i = 0; i < 5000; i++) expect(bounded.acquire('key')!.node).toBe('a');
  });
});
