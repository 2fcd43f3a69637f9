import { describe, expect, it } from 'vitest';
import { settle } from './position-setup.js';

describe('positions on a map of delays', () => {
  it.each([1, 2, 3])(
    'tell round trips within 15 percent after 300 measurements each, by the median (seed %i)',
    (seed) => {
      const { median } = settle(60, 300, seed);
      expect(median).toBeLessThan(0.15);
    },
  );
});
