import { expect } from 'vitest';
import type { ExploreResult } from '../../../../src/entries/testing.ts';

/** Fails unless the search saw all states, and each property holds. */
export function expectAllToHold({ complete, properties }: ExploreResult<unknown>): void {
  expect(properties.filter(({ outcome }) => outcome !== 'holds').map(({ name }) => name)).toEqual([]);
  expect(complete).toBe(true);
}
