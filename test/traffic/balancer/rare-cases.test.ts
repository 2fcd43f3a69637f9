import { describe, expect, it, vi } from 'vitest';
import { AgentWeights, ConsistentHashing, followEndpoints, PeakEwma, RoundRobin } from 'quorate/balancer';
import { ConnectionLimits, hedged, pickExcept, retrying, SessionTable, TwoLevels } from 'quorate/balancer/layers';
import { VirtualClock } from 'quorate/testing';
import { catchWarnings } from '../../support/warnings.js';

describe('AgentWeights', () => {
  it('ignores a server that it does not have', () => {
    const balancer = new RoundRobin(['other']);
    const agents = new AgentWeights(balancer);
    agents.setAvailable('other', false);
    agents.remove('other');
    expect(balancer.pick().node).toBe('other');
  });
});

describe('ConsistentHashing', () => {
  it('refuses a hash that is none', () => {
    expect(() => new ConsistentHashing(['a'], { key: () => 'k', hash: () => ({}) as never })).toThrow(
      'the result of hash()',
    );
  });
});

describe('a request that is given up', () => {
  it.each([
    ['early does not make a slow server look quick', 1, 'b'],
    ['late makes a server look slow', 1000, 'b'],
  ])('%s', (_, ms, expected) => {
    const clock = new VirtualClock();
    const balancer = new PeakEwma(['a', 'b'], { now: () => clock.now(), decayMs: 1e9 });
    const take = (node: string, latency: number, aborted = false): void => {
      const { done } = balancer.pickNode(node)!;
      clock.advance(latency);
      done({ aborted });
    };
    take('a', ms === 1 ? 100 : 10);
    take('b', 50);
    take('a', ms, true);
    expect(balancer.pick().node).toBe(expected);
  });
});

describe('ConnectionLimits', () => {
  it('counts anew for a server that was removed with an open request, and comes back after it', () => {
    const limits = new ConnectionLimits(new RoundRobin(), { maxPerNode: 1 });
    for (let round = 0; round < 2; round++) {
      limits.add('a');
      const { done } = limits.pick();
      expect(() => limits.pick()).toThrow('reached its limit');
      limits.remove('a');
      done();
      expect(limits.inFlight('a')).toBe(0);
    }
  });
});

describe('SessionTable', () => {
  it('has nothing to forget of a session that has expired', () => {
    const clock = new VirtualClock();
    const table = new SessionTable<void>(new RoundRobin(), { key: () => 'ann', idleMs: 10, now: () => clock.now() });
    table.add('a');
    table.pick().done();
    clock.advance(10);
    expect(table.forget('ann')).toBe(false);
    expect(table.status()).toMatchObject({ sessions: 0, expired: 1 });
  });
});

describe('TwoLevels', () => {
  it('passes on a mistake in the choice of a group', () => {
    const groups = new ConsistentHashing<void>([], { key: () => JSON.parse('{') as string });
    const balancer = new TwoLevels({ groups, make: () => new RoundRobin(), groupOf: (node) => node });
    balancer.add('a');
    expect(() => balancer.pick()).toThrow(SyntaxError);
  });
});

describe('pickExcept', () => {
  it('needs no context', () => {
    expect(pickExcept(new RoundRobin(['a', 'b']), ['a']).node).toBe('b');
  });
});

describe.each([
  ['retrying', retrying, {}],
  ['hedged', hedged, { delayMs: 10 }],
])('%s', (_, request, options) => {
  it('does not send again when the balancer throws after the answer', async () => {
    const mistake = new Error('a mistake of the balancer');
    const done = (): never => {
      throw mistake;
    };
    const [balancer, send] = [Object.assign(new RoundRobin(), { pick: () => ({ node: 'a', done }) }), vi.fn()];
    await expect((request as typeof retrying)(balancer, send, { idempotent: true, ...options })).rejects.toBe(mistake);
    expect(send).toHaveBeenCalledOnce();
  });
});

describe('followEndpoints without onError', () => {
  it.each([
    ['warns of an empty list', false, [], 1],
    ['does not warn of a registry in which nobody is registered', true, [], 0],
    ['warns of an invalid entry of a registry', true, ['a', 'b c'], 1],
  ])('%s', async (_, skipInvalid, list, count) => {
    const warnings = catchWarnings();
    const source = (async function* () {
      yield list;
    })();
    await followEndpoints(new RoundRobin(), Object.assign(source, { skipInvalid }));
    expect(warnings).toHaveLength(count);
  });
});
