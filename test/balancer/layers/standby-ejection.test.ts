import { describe, expect, it } from 'vitest';
import { replaceNodes, RoundRobin } from 'quorate/balancer';
import { Backups, OutlierEjection, PriorityLevels, SlowStart } from 'quorate/balancer/layers';

const make = () => new RoundRobin();
const backups = () => new Backups({ make, isBackup: (node) => node === 'z' });

describe.each([
  ['Backups', backups],
  ['PriorityLevels', () => new PriorityLevels({ make, priorityOf: (node) => Number(node === 'z') })],
  ['Backups in another layer', () => new SlowStart(backups(), { now: () => 0 })],
])('OutlierEjection around %s, whose three primaries fail', (_, inner) => {
  function ejectedWith(options: { maxEjected?: number }): string[] {
    const balancer = new OutlierEjection(inner(), { now: () => 0, ...options });
    replaceNodes(balancer, [...'abcz']);
    for (let i = 0; i < 100; i++) {
      const { node, done } = balancer.pick();
      done({ failed: node !== 'z' });
    }
    return balancer.nodes.filter((node) => balancer.isEjected(node));
  }

  it('ejects them all by default', () => {
    expect(ejectedWith({})).toEqual([...'abc']);
  });

  it('keeps an explicit `maxEjected`', () => {
    expect(ejectedWith({ maxEjected: 0.25 })).toHaveLength(1);
  });
});
