import { expect, it } from 'vitest';
import { SampleWindow } from '../../src/detector/sample-window.ts';

it('a sample window gives the exact deviation of large samples before it is full', () => {
  const samples = new SampleWindow(10);
  for (const sample of [1.7e12 - 1, 1.7e12 + 1]) samples.add(sample);
  expect(samples.deviation()).toBe(1);
});
