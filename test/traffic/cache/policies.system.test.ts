import { expect, it } from 'vitest';
import { WTinyLfu, type EvictionPolicyClass } from 'quorate/cache';
import { zipfTrace } from './traces.ts';
import { setUp } from './policies-fixtures.ts';

function hits(Policy: EvictionPolicyClass, maxEntries: number, trace: readonly number[]): number {
  const { request } = setUp(Policy, maxEntries);
  return trace.filter(request).length;
}

it('W-TinyLFU gets the expected hit count on the Zipf trace with 100 entries', () => {
  expect(hits(WTinyLfu, 100, zipfTrace())).toBe(102_704);
});
