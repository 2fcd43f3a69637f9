import { expect, it } from 'vitest';
import { CommandEffects } from '../../../src/replication/state/calls/comparison.ts';

it('`CommandEffects` keeps the last 1000 effects, and ignores a response that is not a list', () => {
  const effects = new CommandEffects();
  for (let index = 1; index <= 1001; index++) effects.record(index, 'add', Uint8Array.of(1));
  expect([effects.all.length, effects.all[0]![0], effects.firstDifferingFrom(null)]).toEqual([1000, 2, undefined]);
});
