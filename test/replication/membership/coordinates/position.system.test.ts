import { describe, expect, it } from 'vitest';
import { settle } from './position-setup.ts';

describe('network coordinates', () => {
  it.each([1, 2, 3])('predict round trips with a median error below 0.15 after 300 measurements (seed %i)', (seed) => {
    const { median } = settle(60, 300, seed);
    expect(median).toBeLessThan(0.15);
  });
});
