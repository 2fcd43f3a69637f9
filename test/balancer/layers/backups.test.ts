import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { Backups, HealthGate, pickExcept, type BackupsOptions } from 'quorate/balancer/layers';
import { sequence } from '../active-nodes.ts';
import { groupsSuite, OneRequestPerNode } from './groups.ts';

/** Creates a Backups layer in which nodes x, y and z are backups. */
function backups(nodes: string, options: Partial<BackupsOptions> = {}): Backups {
  const balancer = new Backups({ make: () => new RoundRobin(), isBackup: (node) => node >= 'x', ...options });
  for (const node of nodes) balancer.add(node);
  return balancer;
}

/** Nodes from c onward are backups, so that random events hit both primaries and backups. */
const isBackup = (node: string): boolean => node >= 'c';
groupsSuite('Backups', { make: (make) => backups('', { make, isBackup }) });
describe('all: true', () => groupsSuite('Backups', { make: (make) => backups('', { make, isBackup, all: true }) }));

describe('Backups', () => {
  it('sends nothing to backups while any primary is available', () => {
    const balancer = backups('axby');
    expect(sequence(balancer, 4)).toBe('abab');
    balancer.setAvailable('a', false);
    expect(sequence(balancer, 3)).toBe('bbb');
  });

  it('sends all requests to the first available backup, in insertion order', () => {
    const balancer = backups('azyx');
    balancer.setAvailable('a', false);
    expect(sequence(balancer, 3)).toBe('zzz');
    balancer.setAvailable('z', false);
    expect(sequence(balancer, 3)).toBe('yyy');
    balancer.setAvailable('z', true);
    expect(sequence(balancer, 1)).toBe('z');
  });

  it('spreads requests over all backups with `all: true`', () => {
    const balancer = backups('axyz', { all: true });
    balancer.setAvailable('a', false);
    expect(sequence(balancer, 6)).toBe('xyzxyz');
  });

  it('fails back as soon as a primary is available again', () => {
    const balancer = backups('ax');
    balancer.setAvailable('a', false);
    expect(sequence(balancer, 2)).toBe('xx');
    balancer.setAvailable('a', true);
    expect(sequence(balancer, 2)).toBe('aa');
  });

  it('skips primaries and backups of weight 0', () => {
    const balancer = backups('axy');
    balancer.add('a', 0);
    balancer.add('x', 0);
    expect(sequence(balancer, 2)).toBe('yy');
  });

  it('has no panic mode: the last primary gets all requests until it is down too', () => {
    const balancer = backups('abcdx');
    for (const node of 'abc') balancer.setAvailable(node, false);
    expect(sequence(balancer, 3)).toBe('ddd');
    balancer.setAvailable('d', false);
    expect(sequence(balancer, 3)).toBe('xxx');
  });

  it('overflows to each backup in order when the earlier nodes are full', () => {
    const balancer = backups('axy', { make: () => new OneRequestPerNode() });
    const open = ['a', 'x', 'y'].map((node) => {
      const lease = balancer.pick();
      expect(lease.node).toBe(node);
      return lease;
    });
    open[1]!.done();
    expect(balancer.pick().node).toBe('x');
  });

  it('uses the next backup when the first is excluded from a pick', () => {
    const balancer = backups('axy');
    expect(pickExcept(balancer, undefined, ['a']).node).toBe('x');
    expect(pickExcept(balancer, undefined, ['a', 'x']).node).toBe('y');
    expect(balancer.pick().node).toBe('a');
  });

  it('allows `pickNode` on a backup while primaries are up, so that sessions can finish', () => {
    expect(backups('ax').pickNode('x')?.node).toBe('x');
  });

  it('fails over when an outer layer marks the primaries unhealthy', () => {
    const balancer = new HealthGate(backups(''));
    for (const node of 'ax') balancer.add(node);
    balancer.setHealthy('a', false);
    expect(balancer.pick().node).toBe('x');
  });

  it('rejects an `isBackup` that returns undefined', () => {
    expect(() => backups('a', { isBackup: () => undefined as never })).toThrow('isBackup of a is undefined');
  });
});
