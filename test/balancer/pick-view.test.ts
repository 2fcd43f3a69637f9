import { describe, expect, it, vi } from 'vitest';
import * as strategies from 'quorate/balancer';
import { ConsistentHashing, NginxIpHash, NoNodeError, replaceNodes, RoundRobin } from 'quorate/balancer';
import type { Balancer, Lease } from 'quorate/balancer';
import { ConnectionLimits, Layer, OutlierEjection, pickExcept, TwoLevels } from 'quorate/balancer/layers';
import { Members } from '../../src/balancer/members.ts';

const WEIGHTED = [
  'EarliestDeadlineFirst',
  'SmoothWeightedRoundRobin',
  'StaticRoundRobin',
  'NginxLeastConnections',
  'RoundRobin',
  'Random',
  'LeastOutstanding',
  'PowerOfTwoChoices',
] as const;
const OTHERS = ['LeastConnections', 'PeakEwma'] as const;
const byName = (name: (typeof WEIGHTED | typeof OTHERS)[number]): [string, () => Balancer] => [
  name,
  () => new strategies[name](),
];
const weighted: [string, () => Balancer][] = [
  ...WEIGHTED.map(byName),
  ['ConsistentHashing without a key', () => new ConsistentHashing<void>([], { key: () => null })],
];
const all: [string, () => Balancer][] = [
  ...weighted,
  ...OTHERS.map(byName),
  ['ConsistentHashing', () => new ConsistentHashing<void>([], { key: () => 'k' })],
  ['NginxIpHash', () => new NginxIpHash<void>([], { address: () => '10.0.0.1' })],
];

function finish({ node, done }: Lease): string {
  done();
  return node;
}

const shareOf = (node: string, pick: () => string): number =>
  Array.from({ length: 1000 }, pick).filter((picked) => picked === node).length / 1000;

describe.each(all)('%s', (name, make) => {
  it('skips full and excluded servers without a rebuild', () => {
    const strategy = make();
    const changed = vi.spyOn(strategy as unknown as { changed(): void }, 'changed');
    const limits = new ConnectionLimits(strategy, { maxPerNode: 1 });
    replaceNodes(limits, { a: 200, b: 1, c: 2, d: 100 });
    limits.pickNode('a');
    for (let i = 0; i < 20; i++) expect(finish(pickExcept(limits, ['c', 'd']))).toBe('b');
    // A first attempt would wait for the server of its key.
    const isKeyed = name === 'ConsistentHashing' || name === 'NginxIpHash';
    const pick = (): Lease => (isKeyed ? pickExcept(limits, ['a']) : limits.pick());
    expect([1, 2, 3].map(() => pick().node).sort()).toEqual([...'bcd']);
    expect(() => limits.pick()).toThrow(expect.objectContaining({ code: 'overloaded' }));
    expect(() => pickExcept(limits, [...'abcd'])).toThrow(NoNodeError);
    expect(changed).toHaveBeenCalledOnce();
  });

  it('uses an ejected server only for a request that excludes all other servers', () => {
    const balancer = new OutlierEjection(make(), { consecutiveFailures: 1 });
    replaceNodes(balancer, [...'ab']);
    balancer.pickNode('a')!.done({ failed: true });
    expect([finish(pickExcept(balancer, ['b'])), finish(balancer.pick()), finish(balancer.pick())]).toEqual([...'abb']);
  });
});

describe.each([
  ...weighted,
  [
    'TwoLevels',
    () =>
      new TwoLevels({ groups: new strategies.EarliestDeadlineFirst(), groupOf: String, make: () => new RoundRobin() }),
  ] as const,
])('%s', (_, make) => {
  it("keeps a failing server's share of first attempts unchanged when they are all retried elsewhere", () => {
    const balancer = make();
    replaceNodes(balancer, { a: 1, b: 2, broken: 2 });
    const request = (): string => {
      const node = finish(balancer.pick());
      if (node === 'broken') finish(pickExcept(balancer, [node]));
      return node;
    };
    expect(shareOf('broken', request)).toBeCloseTo(0.4, 1);
  });

  it("divides a full server's requests by weight", () => {
    const limits = new ConnectionLimits(make(), { maxPerNode: 1 });
    replaceNodes(limits, { a: 1, b: 3, full: 12 });
    limits.pickNode('full');
    expect(shareOf('a', () => finish(limits.pick()))).toBeCloseTo(0.25, 1);
  });
});

/** A custom strategy that picks the first available server. */
function firstAvailable(hasStateOf: boolean): Balancer {
  const inner = new RoundRobin();
  return {
    get nodes() {
      return inner.nodes;
    },
    add: (node, weight) => inner.add(node, weight),
    remove: (node) => inner.remove(node),
    setAvailable: (node, available) => inner.setAvailable(node, available),
    pickNode: (node) => inner.pickNode(node),
    pick: () => inner.nodes.map((node) => inner.pickNode(node)).find(Boolean) ?? inner.pick(),
    ...(hasStateOf && { stateOf: (node: string) => inner.stateOf(node) }),
  };
}

describe.each([true, false])('a custom strategy (with `stateOf`: %s)', (hasStateOf) => {
  it('skips excluded servers, and restores their availability after the pick', () => {
    const balancer = firstAvailable(hasStateOf);
    replaceNodes(balancer, [...'abc']);
    balancer.setAvailable('a', false);
    expect([pickExcept(balancer, ['a', 'b']).node, balancer.pick().node]).toEqual(['c', 'b']);
  });

  it('uses an ejected server as the last resort for a single pick only', () => {
    const balancer = new OutlierEjection(firstAvailable(hasStateOf), { consecutiveFailures: 1 });
    replaceNodes(balancer, [...'ab']);
    balancer.pick().done({ failed: true });
    expect([pickExcept(balancer, ['b']).node, balancer.pick().node]).toEqual(['a', 'b']);
  });
});

it('pickExcept ends the lease with which it probes a custom strategy without `stateOf`', () => {
  const done = vi.fn();
  const balancer = { ...firstAvailable(false), pickNode: (node: string) => ({ node, done }) };
  for (const node of 'ab') balancer.add(node);
  pickExcept(balancer, ['a']);
  expect(done.mock.calls).toEqual([[{ aborted: true }]]);
});

it("a request's exclusions still apply after a custom layer's own pickExcept has failed", () => {
  class Preferring extends Layer {
    override pick(): Lease {
      try {
        return pickExcept(this.inner, ['b']);
      } catch {
        return super.pick();
      }
    }
  }
  const balancer = new Preferring(new RoundRobin());
  replaceNodes(balancer, [...'ab']);
  expect(pickExcept(balancer, ['a']).node).toBe('b');
});

it("a custom layer's exclusions add to those of the request", () => {
  class Avoiding extends Layer {
    override pick(): Lease {
      return pickExcept(this.inner, ['a']);
    }
  }
  const balancer = new Avoiding(new RoundRobin());
  replaceNodes(balancer, [...'abc']);
  expect([1, 2].map(() => pickExcept(balancer, ['b']).node)).toEqual(['c', 'c']);
});

it('a subclass that drops the view sees an excluded server as unavailable', () => {
  class First extends RoundRobin {
    override pick(): Lease {
      return this.pickNode(this.nodes.find((node) => this.stateOf(node)!.available)!)!;
    }
  }
  expect(pickExcept(new First(['a', 'b']), ['a']).node).toBe('b');
});

it("an exclusion does not call a strategy's inherited `setAvailable`", () => {
  using setAvailable = vi.spyOn(Members.prototype, 'setAvailable');
  expect(pickExcept(new RoundRobin(['a', 'b']), ['a']).node).toBe('b');
  expect(setAvailable).not.toHaveBeenCalled();
});
