import { describe, expect, it } from 'vitest';
import { BoundedLoads } from 'quorate/hashing';

describe('bounded loads', () => {
  it('fall back to the first preference when room is only where the placement puts nothing', () => {
    // 0.001 of 160 points is none.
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
