import { describe, expect, it } from 'vitest';
import { NoNodeError, type Balancer, type Lease, type PickView } from '../../../src/balancer/balancer.ts';
import { Backups } from '../../../src/balancer/layers/backups.ts';
import { ConnectionLimits } from '../../../src/balancer/layers/connection-limits.ts';
import { isUsable } from '../../../src/balancer/layers/effective-state.ts';
import { Layer } from '../../../src/balancer/layers/layer.ts';
import { OutlierEjection } from '../../../src/balancer/layers/outlier-ejection.ts';
import { pickExcept } from '../../../src/balancer/layers/pick-except.ts';
import { SessionTable } from '../../../src/balancer/layers/sessions/session-table.ts';
import { SlowStart } from '../../../src/balancer/layers/slow-start.ts';
import { TwoLevels } from '../../../src/balancer/layers/two-levels.ts';
import { RoundRobin } from '../../../src/balancer/round-robin.ts';
import { SmoothWeightedRoundRobin } from '../../../src/balancer/smooth-weighted-round-robin.ts';

const OVERLOADED = expect.objectContaining({ code: 'overloaded' });
const make = (): Balancer => new RoundRobin();
const limited = (inner: Balancer) => new ConnectionLimits(inner, { maxPerNode: 1 });
const ejecting = (inner: Balancer) =>
  new OutlierEjection(inner, { consecutiveFailures: 1, maxEjected: 1, now: () => 0 });
const fail = (balancer: Balancer, node: string): void => balancer.pickNode(node)!.done({ failed: true });

function filled<B extends Balancer>(balancer: B, nodes: string): B {
  for (const node of nodes) balancer.add(node);
  return balancer;
}

function custom(): Balancer {
  const inner = make();
  return {
    get nodes() {
      return inner.nodes;
    },
    add: (node, weight) => inner.add(node, weight),
    remove: (node) => inner.remove(node),
    setAvailable: (node, available) => inner.setAvailable(node, available),
    pick: () => inner.pick(),
    pickNode: (node) => inner.pickNode(node),
  };
}

const OUT_OF_SERVICE = [
  ['is down', (balancer: Balancer) => balancer.setAvailable('a', false)],
  ['has weight 0', (balancer: Balancer) => balancer.add('a', 0)],
  ['was removed', (balancer: Balancer) => balancer.remove('a')],
] as const;

describe.each<[string, () => Balancer]>([
  ['a built-in strategy', make],
  ['a custom strategy', custom],
  ['Backups of custom strategies', () => new Backups({ make: custom, isBackup: () => true })],
  ['TwoLevels', () => new TwoLevels({ make, groups: make(), groupOf: String })],
])('layers around %s', (_, inner) => {
  it.each(OUT_OF_SERVICE)('a full server is not waited for if it %s', (_, change) => {
    const balancer = filled(limited(inner()), 'a');
    balancer.pick();
    expect(() => balancer.pick()).toThrow(OVERLOADED);
    change(balancer);
    expect(() => balancer.pick()).toThrow(NoNodeError);
  });

  it.each(OUT_OF_SERVICE)('an ejected server is not the last resort if it %s', (_, change) => {
    const balancer = filled(ejecting(inner()), 'ab');
    fail(balancer, 'a');
    change(balancer);
    expect(() => pickExcept(balancer, ['b'])).toThrow(NoNodeError);
  });

  it('an ejected server is the last resort only for requests that have not tried it', () => {
    const balancer = filled(ejecting(inner()), 'ab');
    fail(balancer, 'a');
    expect(() => pickExcept(balancer, ['a', 'b'])).toThrow(NoNodeError);
    expect(pickExcept(balancer, ['b']).node).toBe('a');
  });

  it.each([
    ['inside', () => ejecting(limited(inner()))],
    ['outside', () => limited(ejecting(inner()))],
  ])('ConnectionLimits %s OutlierEjection also limits ejected servers that are used as a last resort', (_, create) => {
    const balancer = filled<Balancer>(create(), 'abc');
    for (const node of 'ab') fail(balancer, node);
    balancer.add('c', 0);
    expect([balancer.pick().node, balancer.pick().node]).toEqual([...'ab']);
    expect(() => balancer.pick()).toThrow(OVERLOADED);
  });
});

it('a server of a custom strategy counts as usable, since its state is unknown', () => {
  expect(isUsable(filled(custom(), 'a'), 'a')).toBe(true);
});

it('a layer reports a new server as available', () => {
  expect(filled(limited(make()), 'a').stateOf('a')).toMatchObject({ weight: 1, available: true });
});

describe('TwoLevels', () => {
  it('stops asking a custom group balancer that keeps returning an exhausted group', () => {
    let picks = 0;
    const pick = (): Lease => {
      if (++picks > 100) throw new RangeError('endless loop');
      return { node: 'a', done: () => {} };
    };
    const balancer = filled(new TwoLevels({ make, groups: { ...custom(), pick }, groupOf: String }), 'a');
    expect(() => pickExcept(balancer, ['a'])).toThrow(NoNodeError);
  });

  it('does not fall back to an ejected server in a group with weight 0', () => {
    const balancer = filled(
      ejecting(new TwoLevels({ make, groups: make(), groupOf: String, weightOf: () => 0 })),
      'ab',
    );
    fail(balancer, 'a');
    expect(() => balancer.pick()).toThrow(NoNodeError);
  });

  it('does not fall back to an ejected server when its group is full but has a healthy server', () => {
    const balancer = filled(ejecting(new TwoLevels({ make, groups: limited(make()), groupOf: () => 'g' })), 'ab');
    fail(balancer, 'a');
    balancer.pick();
    expect(() => pickExcept(balancer, ['b'])).toThrow(OVERLOADED);
  });
});

describe('the ejected server that is used as a last resort', () => {
  it('is the next ejected server if an inner layer excludes the first', () => {
    class Avoiding extends Layer {
      override pick(context: void, view?: PickView): Lease {
        return super.pick(context, { ...view, excluded: new Set(view?.excluded).add('a') });
      }
    }
    const balancer = filled(ejecting(new Avoiding(limited(make()))), 'abc');
    for (const node of 'ab') fail(balancer, node);
    expect(pickExcept(balancer, ['c']).node).toBe('b');
  });

  it('stays ejected when its weight changes', () => {
    const balancer = filled(ejecting(make()), 'ab');
    fail(balancer, 'a');
    pickExcept(balancer, ['b']);
    balancer.add('a', 2);
    expect(balancer.pickNode('a')).toBeUndefined();
  });

  it('stays ejected when requests sent during an earlier ejection succeed', () => {
    const balancer = filled(ejecting(make()), 'ab');
    fail(balancer, 'a');
    const leases = Array.from({ length: 5 }, () => pickExcept(balancer, ['b']));
    balancer.endEjection('a');
    fail(balancer, 'a');
    for (const { done } of leases) done();
    expect(balancer.isEjected('a')).toBe(true);
  });
});

describe('a full server', () => {
  it('enters slow start when it has capacity again only if it was also down', () => {
    const slowStart = new SlowStart(new SmoothWeightedRoundRobin(), { now: () => 0 });
    const balancer = filled(limited(slowStart), 'ab');
    const leases = [balancer.pick(), balancer.pick()];
    for (const available of [false, true]) balancer.setAvailable('b', available);
    for (const { done } of leases) done();
    expect(slowStart.starting).toEqual(['b']);
  });

  it('that goes down and returns is reported to a custom layer as unavailable once', () => {
    const changes: boolean[] = [];
    class Watching extends Layer {
      protected override availabilityChanged(_node: string, available: boolean): void {
        changes.push(available);
      }
    }
    const balancer = filled(limited(new Watching(make())), 'a');
    const { done } = balancer.pick();
    for (const available of [false, true]) balancer.setAvailable('a', available);
    done();
    expect(changes).toEqual([false, true]);
  });

  it('does not block a retry of its session that excludes that server', () => {
    const balancer = filled(new SessionTable<void>(limited(make()), { key: () => 's' }), 'ab');
    expect(pickExcept(balancer, [balancer.pick().node]).node).toBe('b');
  });

  it('causes `overloaded` instead of NoNodeError once its group no longer has weight 0', () => {
    let weight = 0;
    const balancer = filled(
      limited(new TwoLevels({ make, groups: make(), groupOf: String, weightOf: () => weight })),
      'a',
    );
    balancer.pickNode('a');
    expect(() => balancer.pick()).toThrow(NoNodeError);
    weight = 1;
    balancer.add('a', 2);
    expect(() => balancer.pick()).toThrow(OVERLOADED);
  });
});
