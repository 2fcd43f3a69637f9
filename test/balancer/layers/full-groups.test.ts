import { expect, it, vi } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { Backups, ConnectionLimits } from 'quorate/balancer/layers';

it('a grouping layer does not ask the strategy of a group whose servers are all full', () => {
  const onPick = vi.fn();
  class Observed extends RoundRobin {
    override pick() {
      onPick();
      return super.pick();
    }
  }
  const groups = new Backups({ make: () => new Observed(), isBackup: (node) => node === 'spare', waitWhenFull: false });
  const balancer = new ConnectionLimits(groups, { maxPerNode: 1 });
  for (const node of ['main', 'spare']) balancer.add(node);
  const first = balancer.pick();
  expect(balancer.pick().node).toBe('spare');
  expect(onPick).toHaveBeenCalledTimes(1);
  first.done();
  expect(balancer.pick().node).toBe('main');
});
