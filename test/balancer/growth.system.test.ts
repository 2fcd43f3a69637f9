import { describe, expect, it } from 'vitest';
import { isQuorateError, OverloadedError } from 'quorate/core';
import { ConsistentHashing, LeastConnections, NoNodeError, type Balancer, type Lease } from 'quorate/balancer';
import { CookieSessions, PreferLocal, TwoLevels } from 'quorate/balancer/layers';
import { RendezvousHash } from 'quorate/hashing';
import { Members, UncountedMember } from '../../src/balancer/members.ts';
import { DOWN } from '../../src/balancer/reasons.ts';

const names = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i}`);

/** The work per request must not grow with the number of nodes. These tests count operations instead of timing them. */
describe('the cost of a failed pick', () => {
  it('a balancer with no eligible node does not rescan its nodes until a node changes', () => {
    let looks = 0;
    class Watched extends Members<UncountedMember> {
      pick(): Lease {
        return this.active()[0]!.lease();
      }

      protected member(node: string, order: number): UncountedMember {
        const member = new UncountedMember(node, order);
        let reasons = DOWN;
        return Object.defineProperty(member, 'reasons', {
          get: () => (looks++, reasons),
          set: (value: number) => (reasons = value),
        });
      }
    }
    const balancer = new Watched();
    for (const node of names(100)) balancer.add(node);
    for (let i = 0; i < 10; i++) expect(() => balancer.pick()).toThrow(NoNodeError);
    expect(looks).toBe(100);
    balancer.setAvailable('n7', true, 0);
    expect(balancer.pick().node).toBe('n7');
  });

  it('ConsistentHashing does not call `getN` when all nodes are full', () => {
    let asked = 0;
    class Watched extends RendezvousHash {
      override getN(key: string, count: number): string[] {
        asked++;
        return super.getN(key, count);
      }
    }
    const hash = (nodes: readonly (readonly [string, number])[]): Watched => new Watched(nodes);
    const balancer = new ConsistentHashing(names(100), { key: (key: string) => key, maxInFlight: 1, hash });
    const leases = names(100).map(() => balancer.pick('key'));
    asked = 0;
    for (let i = 0; i < 10; i++) expect(() => balancer.pick('key')).toThrow(OverloadedError);
    expect(asked).toBe(0);
    leases[42]!.done();
    expect(balancer.pick('key').node).toBe(leases[42]!.node);
  });

  /** Creates a group balancer that allows one request per node. */
  const makeFull = (): Balancer => new ConsistentHashing([], { key: () => 'key', maxInFlight: 1 });

  it('TwoLevels makes few group picks, and tries each group at most once, when all are full', () => {
    let [choices, asked] = [0, 0];
    class Groups extends LeastConnections {
      override pick(): Lease {
        choices++;
        return super.pick();
      }
    }
    const make = (): Balancer => {
      const group = makeFull();
      const pick = group.pick.bind(group);
      return Object.assign(group, { pick: () => (asked++, pick()) });
    };
    const balancer = new TwoLevels({ make, groups: new Groups(), groupOf: (node) => node });
    for (const node of names(100)) balancer.add(node);
    const leases = names(100).map(() => balancer.pick());
    expect(new Set(leases.map(({ node }) => node)).size).toBe(100);
    choices = asked = 0;
    expect(() => balancer.pick()).toThrow(OverloadedError);
    expect(choices).toBeLessThanOrEqual(8);
    expect(asked).toBeLessThanOrEqual(100);
    leases[42]!.done();
    expect(balancer.pick().node).toBe(leases[42]!.node);
  });

  it('TwoLevels does not use a draining or unavailable group when the others are full', () => {
    const balancer = new TwoLevels({ make: makeFull, groups: new LeastConnections(), groupOf: (node) => node });
    for (const node of names(20)) balancer.add(node);
    for (let i = 0; i < 20; i++) balancer.pick();
    balancer.add('drains', 0);
    balancer.add('closed');
    balancer.setAvailable('closed', false);
    expect(() => balancer.pick()).toThrow(OverloadedError);
  });

  it('PreferLocal makes few random draws when all zones are full', () => {
    let drawn = 0;
    const random = (): number => (drawn++, 0.5);
    const balancer = new PreferLocal({ make: makeFull, zone: 'n0', zoneOf: (node) => node, random });
    for (const node of names(100)) balancer.add(node);
    const picked = new Set(names(100).map(() => balancer.pick().node));
    expect(picked.size).toBe(100);
    drawn = 0;
    expect(() => balancer.pick()).toThrow(OverloadedError);
    expect(drawn).toBeLessThanOrEqual(9);
  });
});

describe('a session cookie for an unknown node', () => {
  it('does not trigger a scan of the nodes until a node is added', () => {
    let looks = 0;
    class Watched extends LeastConnections {
      override get nodes(): readonly string[] {
        looks++;
        return super.nodes;
      }
    }
    const balancer = new Watched(names(100));
    const sessions = new CookieSessions(balancer, { name: 'S', whenUnavailable: 'refuse' });
    const cookies = names(8).map((name) => `S=gone-${name}`);
    const pick = (): string => sessions.pick(undefined, cookies.join('; ')).lease.node;
    pick();
    looks = 0;
    for (let i = 0; i < 10; i++) pick();
    expect(looks).toBe(0);
    balancer.add('gone-n3');
    expect(pick()).toBe('gone-n3');
    balancer.setAvailable('gone-n3', false);
    looks = 0;
    expect(pick).toThrow(expect.toSatisfy((error) => isQuorateError(error, 'session-unavailable')) as Error);
    expect(looks).toBe(0);
  });
});
