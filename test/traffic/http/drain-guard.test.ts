import { expect, it } from 'vitest';
import { Layer } from '../../../src/traffic/balancer/layers/layer.js';
import { SmoothWeightedRoundRobin } from '../../../src/traffic/balancer/smooth-weighted-round-robin.js';
import { DrainGuard } from '../../../src/traffic/http/drain-guard.js';

/** Picks unavailable servers too, like a balancer in panic mode. */
class Panicking extends Layer {
  override setAvailable(): void {}
}

function drainBAndC() {
  const guard = new DrainGuard<void>(new Panicking(new SmoothWeightedRoundRobin()));
  for (const node of 'abc') guard.add(node);
  for (const node of 'bc') guard.setAvailable(node, false);
  return { guard, picked: () => new Set(Array.from({ length: 6 }, () => guard.pick().node)) };
}

it('`DrainGuard` does not pick a drained server until it is available again', () => {
  const { guard, picked } = drainBAndC();
  expect(picked()).toEqual(new Set('a'));
  guard.setAvailable('b', true);
  expect(picked()).toEqual(new Set('ab'));
});

it('`DrainGuard` refuses a drained server that is requested by name', () => {
  const { guard } = drainBAndC();
  expect([guard.pickNode('a')?.node, guard.pickNode('b')]).toEqual(['a', undefined]);
});

it('`DrainGuard` picks a drained server that was removed and added again', () => {
  const { guard, picked } = drainBAndC();
  guard.remove('b');
  guard.add('b');
  expect(picked()).toEqual(new Set('ab'));
});
