import { describe, expect, it } from 'vitest';
import { EarliestDeadlineFirst, RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, OutlierEjection, pickExcept, TwoLevels } from 'quorate/balancer/layers';

describe('a first attempt', () => {
  it('picks the same servers with `pickExcept` as with `pick` when no server is excluded', () => {
    const make = (): EarliestDeadlineFirst => new EarliestDeadlineFirst({ a: 5, b: 1, c: 1 }, { random: () => 0.3 });
    const [balancer, twin] = [make(), make()];
    for (let i = 0; i < 7; i++) expect(pickExcept(balancer, []).node).toBe(twin.pick().node);
  });

  it('does not go to an ejected group of TwoLevels while the other groups are only full', () => {
    const groups = new OutlierEjection(new RoundRobin());
    const levels = new TwoLevels({ groups, make: () => new RoundRobin(), groupOf: (node) => node });
    const balancer = new ConnectionLimits(levels, { maxPerNode: 1 });
    for (const node of 'ab') balancer.add(node);
    for (let i = 0; i < 5; i++) balancer.pickNode('a')!.done({ failed: true });
    balancer.pick();
    expect(() => balancer.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
  });
});
