import { describe, expect, it } from 'vitest';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { CLOSED_BY_SERVER, DefaultTcpBalancer } from '../../../src/traffic/tcp/node/default-balancer.ts';

/** `b` has weight 2 and holds 100 connections, and `c` is unavailable. One connection to `a` ends after `ms`. */
function afterConnection(ms = 0, result = CLOSED_BY_SERVER) {
  const clock = new VirtualClock(5000);
  const balancer = new DefaultTcpBalancer(clock);
  balancer.add('b', 2);
  const held = Array.from({ length: 100 }, () => balancer.pick());
  for (const node of 'ac') balancer.add(node);
  balancer.setAvailable('c', false);
  const lease = balancer.pick();
  clock.advance(ms);
  lease.done(result);
  /** Opens six connections, and returns how many go to `a`. */
  const shareOfA = () => Array.from({ length: 6 }, () => balancer.pick()).filter(({ node }) => node === 'a').length;
  return { clock, balancer, held, shareOfA };
}

describe('the default TCP balancer', () => {
  it.each([
    [999, 2],
    [1000, 6],
  ])(
    'after an idle server closes a connection at %i ms, gives that server %i of the next 6 connections',
    (ms, share) => {
      expect(afterConnection(ms).shareOfA()).toBe(share);
    },
  );

  it("does not reduce a server's share when the client closed the connection", () => {
    expect(afterConnection(0, { failed: false, aborted: false }).shareOfA()).toBe(6);
  });

  it('reduces the share of a server that closed a connection until it has kept another open for a second', () => {
    const { clock, shareOfA } = afterConnection();
    expect([60_000, 999, 1].map((ms) => (clock.advance(ms), shareOfA()))).toEqual([2, 2, 6]);
  });

  it.each([
    [999, 6],
    [1000, 2],
  ])('%i ms after both servers hung up, gives the idle server %i of 6 connections', (ms, share) => {
    const { clock, held, shareOfA } = afterConnection();
    held[0]!.done(CLOSED_BY_SERVER);
    clock.advance(ms);
    expect(shareOfA()).toBe(share);
  });

  it('counts a connection that is diverted from one server only for the server that receives it', () => {
    const { balancer, shareOfA } = afterConnection();
    shareOfA();
    expect(['a', 'b'].map((node) => balancer.memberOf(node)?.inFlight)).toEqual([2, 104]);
  });
});

it('other balancers see a connection that the server closed as a success', () => {
  expect(CLOSED_BY_SERVER).toEqual({ failed: false, aborted: false });
});

it.each(['main', 'canary'])('a canary keeps its share of connections while the %s server hangs up', (hangsUp) => {
  const balancer = new DefaultTcpBalancer(new VirtualClock());
  balancer.add('main', 95);
  balancer.add('canary', 5);
  let canary = 0;
  for (let i = 0; i < 1000; i++) {
    const lease = balancer.pick();
    if (lease.node === 'canary') canary++;
    if (lease.node === hangsUp && (hangsUp === 'canary' || i % 50 === 0)) lease.done(CLOSED_BY_SERVER);
  }
  expect(Math.abs(canary - 50)).toBeLessThanOrEqual(2);
});

it('a server that hangs up gets only its share beside a server of equal weight', () => {
  const { balancer, shareOfA } = afterConnection();
  balancer.add('a', 2);
  expect(shareOfA()).toBe(3);
});
