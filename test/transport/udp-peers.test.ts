import { describe, expect, it } from 'vitest';
import type { QuorateError } from '../../src/entries/core.ts';
import { PeerTable } from '../../src/transport/udp/peers.ts';
import { RETRY_MS, Target } from '../../src/transport/udp/target.ts';

const AT = { address: '10.0.0.1', port: 1 };
const ELSEWHERE = { address: '10.6.6.6', port: 6 };

/** A mock DNS resolver. The test answers its lookups and sets its clock. */
class MockResolver {
  now = 0;
  readonly asked: { host: string; resolve(addresses: string[]): void; reject(error: Error): void }[] = [];
  readonly errors: QuorateError[] = [];

  target(host: string, ipv6 = false, mapped = ipv6): Target {
    return new Target(
      { host, port: 5 },
      {
        ipv6,
        mapped,
        lookup: (name) => new Promise((resolve, reject) => void this.asked.push({ host: name, resolve, reject })),
        now: () => this.now,
        resolveEveryMs: 30_000,
        failed: (error) => this.errors.push(error),
      },
    );
  }

  async answer(...addresses: string[]): Promise<void> {
    this.asked.at(-1)!.resolve(addresses);
    await Promise.resolve();
  }

  async fail(): Promise<void> {
    this.asked.at(-1)!.reject(new Error('ENOTFOUND'));
    await new Promise((resolve) => setImmediate(resolve));
  }
}

describe('PeerTable', () => {
  it('uses the source of the latest datagram for a peer without a configured address', () => {
    const table = new PeerTable(10, () => {});
    expect(table.markSeen('x', AT, 0).endpoint()).toEqual(AT);
    expect(table.markSeen('x', ELSEWHERE, 1)).toBe(table.get('x'));
    expect(table.get('x')!.endpoint()).toEqual(ELSEWHERE);
  });

  it('never replaces a configured address with a learned address', () => {
    const table = new PeerTable(10, () => {});
    table.setTarget('x', new MockResolver().target('10.0.0.1'));
    table.markSeen('x', ELSEWHERE, 0);
    expect(table.get('x')!.endpoint()).toEqual({ address: '10.0.0.1', port: 5 });
  });

  it('does not duplicate a learned peer when its address is configured later', () => {
    const table = new PeerTable(10, () => {});
    table.markSeen('x', AT, 0);
    table.setTarget('x', new MockResolver().target('10.0.0.1'));
    expect([...table].map(({ id }) => id)).toEqual(['x']);
  });

  it('falls back to the learned address, or drops the peer, when its address is cleared', () => {
    const table = new PeerTable(10, () => {});
    for (const id of ['heard', 'silent']) table.setTarget(id, new MockResolver().target('10.0.0.1'));
    table.markSeen('heard', AT, 0);
    for (const id of ['heard', 'silent']) table.setTarget(id, null);
    expect(table.get('heard')!.endpoint()).toEqual(AT);
    expect(table.get('silent')).toBeUndefined();
  });

  it('evicts the least recently seen learned peer when full', () => {
    let evicted = 0;
    const table = new PeerTable(3, () => evicted++);
    table.setTarget('told', new MockResolver().target('10.0.0.1'));
    for (const id of ['a', 'b', 'c', 'a', 'told']) table.markSeen(id, AT, 0);
    expect(evicted).toBe(0);
    table.markSeen('d', AT, 0);
    expect(evicted).toBe(1);
    expect(Array.from(table, ({ id }) => id)).toEqual(['told', 'c', 'a', 'd']);
  });

  it('counts a peer as connected only if it was seen recently', () => {
    const table = new PeerTable(3, () => {});
    const peer = table.markSeen('x', AT, 100);
    expect([peer.status(100).connected, peer.status(101).connected]).toEqual([true, false]);
  });
});

describe('UDP address resolution', () => {
  it('uses an IP address directly, without a lookup', () => {
    const resolver = new MockResolver();
    expect(resolver.target('10.0.0.1').endpoint()).toEqual({ address: '10.0.0.1', port: 5 });
    expect(resolver.target('fe80::1%lo', true).endpoint()).toEqual({ address: 'fe80::1%lo', port: 5 });
    expect(resolver.asked).toEqual([]);
  });

  it('maps an IPv4 address for an IPv6 socket', () => {
    expect(new MockResolver().target('10.0.0.1', true).endpoint()!.address).toBe('::ffff:10.0.0.1');
  });

  it('reports an IPv6 address as unresolved on an IPv4 socket', () => {
    const resolver = new MockResolver();
    expect(resolver.target('::1').endpoint()).toBeNull();
    expect(resolver.errors).toMatchObject([{ code: 'address-unresolved' }]);
    expect(resolver.errors[0]!.message).toContain('listen on an IPv6 address');
  });

  it('looks up a host name immediately, and has no endpoint until it resolves', async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test');
    expect(target.endpoint()).toBeNull();
    await resolver.answer('::2', '10.0.0.2');
    expect(target.endpoint()).toEqual({ address: '10.0.0.2', port: 5 });
    expect(resolver.asked).toHaveLength(1);
  });

  it("prefers a host's IPv6 address on an IPv6 socket", async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test', true);
    await resolver.answer('10.0.0.2', '::2');
    expect(target.endpoint()!.address).toBe('::2');
  });

  it('refreshes a host name after `resolveEveryMs`, using the cached address meanwhile', async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test');
    await resolver.answer('10.0.0.2');
    resolver.now = 29_999;
    target.endpoint();
    expect(resolver.asked).toHaveLength(1);
    resolver.now = 30_000;
    expect(target.endpoint()!.address).toBe('10.0.0.2');
    target.endpoint(); // one lookup at a time
    expect(resolver.asked).toHaveLength(2);
    await resolver.answer('10.0.0.3');
    expect(target.endpoint()!.address).toBe('10.0.0.3');
  });

  it('keeps the cached address when a lookup fails, reports the error and retries soon', async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test');
    await resolver.answer('10.0.0.2');
    resolver.now = 30_000;
    target.endpoint();
    await resolver.fail();
    expect(resolver.errors).toMatchObject([{ code: 'address-unresolved' }]);
    resolver.now += RETRY_MS - 1;
    expect(target.endpoint()!.address).toBe('10.0.0.2');
    expect(resolver.asked).toHaveLength(2);
    resolver.now += 1;
    target.endpoint();
    expect(resolver.asked).toHaveLength(3);
  });
});

it("`PeerTable` updates a peer's learned endpoint when the host changes but the port does not", () => {
  const table = new PeerTable(10, () => {});
  const moved = { ...ELSEWHERE, port: AT.port };
  table.markSeen('x', AT, 0);
  expect(table.markSeen('x', moved, 1).endpoint()).toEqual(moved);
});

describe('the address list of a host name', () => {
  it('is kept through a failed lookup, and replaced by the next successful lookup', async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test');
    await resolver.answer('10.0.0.2');
    const [cached] = await Promise.all([target.addresses(), resolver.fail()]);
    const [renewed] = await Promise.all([target.addresses(), resolver.answer('10.0.0.3')]);
    expect([cached, renewed]).toEqual([['10.0.0.2:5'], ['10.0.0.3:5']]);
  });

  it('has the IPv4 addresses on a dual-stack socket only if there is no IPv6 address', async () => {
    const resolver = new MockResolver();
    const target = resolver.target('a.test', true);
    const [v4] = await Promise.all([target.addresses(), resolver.answer('10.0.0.2', '10.0.0.3')]);
    const [both] = await Promise.all([target.addresses(), resolver.answer('10.0.0.2', '::2')]);
    expect([v4, both]).toEqual([['10.0.0.2:5', '10.0.0.3:5'], ['[::2]:5']]);
  });
});
