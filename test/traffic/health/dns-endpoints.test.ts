import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { followEndpoints } from 'quorate/balancer/layers';
import { dnsEndpoints, DnsError, type DnsEndpointsOptions, type DnsResolver } from 'quorate/health/node';
import { seededRandom } from 'quorate/core';
import { budget } from '../../support/budget.ts';
import { dnsError, FakeDns, records, type AddressReply } from './fake-dns.ts';

const MINUTE = 60_000;

/** Returns a promise's value without advancing virtual time, or `'pending'` if it has not settled. */
async function valueOrPending<T>(dns: FakeDns, promise: Promise<T>): Promise<T | 'pending'> {
  await dns.clock.run(0);
  return Promise.race([promise, Promise.resolve('pending' as const)]);
}

describe('dnsEndpoints query schedule', () => {
  it('sends no query before the first next()', async () => {
    const dns = new FakeDns();
    dns.source();
    await dns.clock.run(10 * MINUTE);
    expect(dns.asked).toEqual([]);
  });

  it('queries again when the TTL expires', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 60);
    dns.lists(dns.source());
    await dns.clock.run(3 * MINUTE);
    expect(dns.times).toEqual([0, 60_000, 120_000, 180_000]);
  });

  it('discovers a new node without a connection failure (grpc-node #1663)', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const lists = dns.lists(dns.source());
    await dns.clock.run(30_000);
    dns.a = records(['10.0.0.1', '10.0.0.2']);
    await dns.clock.run(30_000);
    expect(lists).toEqual([['10.0.0.1:80'], ['10.0.0.1:80', '10.0.0.2:80']]);
  });

  it('uses the shortest TTL of all records', async () => {
    const dns = new FakeDns();
    dns.a = [...records(['10.0.0.1'], 100), ...records(['10.0.0.2'], 40), ...records(['10.0.0.3'], 70)];
    dns.lists(dns.source());
    await dns.clock.run(50_000);
    expect(dns.times).toEqual([0, 40_000]);
  });

  it.each([0, 1, 29, -1, NaN])('waits for 30 s when the time to live is %d s', async (ttl) => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], ttl);
    dns.lists(dns.source());
    await dns.clock.run(MINUTE);
    expect(dns.times).toEqual([0, 30_000, 60_000]);
  });

  it.each([301, 86_400, Infinity])('waits for 5 min at most when the time to live is %d s', async (ttl) => {
    const dns = new FakeDns();
    dns.a = [...records(['10.0.0.1'], ttl)];
    dns.lists(dns.source({ random: () => 0.99, minIntervalMs: 5 * MINUTE }));
    await dns.clock.run(5 * MINUTE);
    expect(dns.times).toEqual([0, 5 * MINUTE]);
  });

  it('starts the TTL at the successful answer, not at the first query', async () => {
    const dns = new FakeDns();
    dns.a = 'silence';
    dns.lists(dns.source({ timeoutMs: 5000 }));
    await dns.clock.run(0);
    dns.a = records(['10.0.0.1'], 60);
    await dns.clock.run(5000 + 1000 + 60_000); // timeout + first retry delay + TTL
    expect(dns.times).toEqual([0, 6000, 66_000]);
  });

  it('adds up to 10 % jitter, so that clients sharing a DNS cache do not query in lockstep', async () => {
    const waits = [0, 0.5, 0.999].map(async (random) => {
      const dns = new FakeDns();
      dns.a = records(['10.0.0.1'], 60);
      dns.lists(dns.source({ random: () => random }));
      await dns.clock.run(70_000);
      return dns.times[1];
    });
    expect(await Promise.all(waits)).toEqual([60_000, 63_000, 65_994]);
  });

  it('keeps the interval between `minIntervalMs` and `maxIntervalMs` for any reply', async () => {
    const reply: fc.Arbitrary<AddressReply> = fc.oneof(
      fc.integer({ min: -10, max: 1000 }).map((ttl) => records(['10.0.0.1'], ttl)),
      fc.constantFrom(dnsError('ESERVFAIL'), dnsError('ENOTFOUND'), []),
    );
    await fc.assert(
      fc.property(fc.array(reply, { minLength: 1, maxLength: 20 }), fc.nat(), async (replies, seed) => {
        const dns = new FakeDns();
        dns.a = records(['10.0.0.1']); // start with a good answer to fall back on
        dns.lists(dns.source({ random: seededRandom(seed), minIntervalMs: 20_000, maxIntervalMs: 200_000 }));
        await dns.clock.run(0);
        for (const next of replies) {
          dns.a = next;
          const before = dns.times.length;
          for (let i = 0; i < 200 && dns.times.length === before; i++) await dns.clock.run(1000);
          const [last, latest] = dns.times.slice(-2) as [number, number];
          expect(latest - last).toBeGreaterThanOrEqual(20_000);
          expect(latest - last).toBeLessThanOrEqual(200_000);
        }
      }),
      { numRuns: budget(4, 30) },
    );
  });
});

describe('dnsEndpoints refresh()', () => {
  it('queries immediately if `minIntervalMs` has passed', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 300);
    const source = dns.source();
    dns.lists(source);
    await dns.clock.run(40_000);
    source.refresh();
    await dns.clock.run(0);
    expect(dns.times).toEqual([0, 40_000]);
  });

  it('coalesces repeated calls into one query per `minIntervalMs` (grpc-node #2023)', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 300);
    const source = dns.source();
    dns.lists(source);
    for (let i = 0; i < 350; i++) {
      await dns.clock.run(100);
      source.refresh();
    }
    expect(dns.times).toEqual([0, 30_000]);
  });

  it('does not shorten the backoff after a failure', async () => {
    const dns = new FakeDns();
    dns.a = dnsError('ESERVFAIL');
    const source = dns.source();
    dns.lists(source);
    for (let i = 0; i < 80; i++) {
      await dns.clock.run(100);
      source.refresh();
    }
    expect(dns.times).toEqual([0, 1000, 3000, 7000]);
  });

  it('does nothing while a query is in flight', async () => {
    const dns = new FakeDns();
    dns.a = 'silence';
    const source = dns.source();
    dns.lists(source);
    await dns.clock.run(1000);
    source.refresh();
    await dns.clock.run(1000);
    expect(dns.times).toEqual([0]);
  });

  it('sends the first query if next() has not been called yet', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const source = dns.source();
    source.refresh();
    await dns.clock.run(0);
    expect(dns.times).toEqual([0]);
    expect(await valueOrPending(dns, source.next())).toEqual({ done: false, value: [{ node: '10.0.0.1:80' }] });
  });

  it('does nothing once closed', async () => {
    const dns = new FakeDns();
    const source = dns.source();
    await source.close();
    source.refresh();
    await dns.clock.run(MINUTE);
    expect(dns.asked).toEqual([]);
  });
});

describe('dnsEndpoints results', () => {
  it('yields sorted addresses with the port', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.9', '10.0.0.10', '10.0.0.1']);
    const lists = dns.lists(dns.source({ port: 8080 }));
    await dns.clock.run(0);
    expect(lists).toEqual([['10.0.0.10:8080', '10.0.0.1:8080', '10.0.0.9:8080']]);
  });

  it('yields no update when only the order of records changes', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1', '10.0.0.2', '10.0.0.3']);
    const lists = dns.lists(dns.source());
    await dns.clock.run(0);
    dns.a = records(['10.0.0.2', '10.0.0.3', '10.0.0.1']);
    await dns.clock.run(MINUTE);
    expect([lists.length, dns.times.length]).toEqual([1, 2]);
  });

  it('removes duplicate addresses', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1', '10.0.0.1']);
    const lists = dns.lists(dns.source());
    await dns.clock.run(0);
    expect(lists).toEqual([['10.0.0.1:80']]);
  });

  it('yields only the latest list to a slow consumer', async () => {
    const dns = new FakeDns();
    const source = dns.source();
    dns.a = records(['10.0.0.1']);
    await valueOrPending(dns, source.next());
    for (const address of ['10.0.0.2', '10.0.0.3', '10.0.0.4']) {
      dns.a = records([address]);
      await dns.clock.run(MINUTE);
    }
    expect(await valueOrPending(dns, source.next())).toEqual({ done: false, value: [{ node: '10.0.0.4:80' }] });
    expect(await valueOrPending(dns, source.next())).toBe('pending');
  });

  it('yields nothing to a slow consumer if the list changes and then changes back', async () => {
    const dns = new FakeDns();
    const source = dns.source();
    for (const address of ['10.0.0.1', '10.0.0.2', '10.0.0.1']) {
      dns.a = records([address]);
      await (dns.times.length === 0 ? valueOrPending(dns, source.next()) : dns.clock.run(MINUTE));
    }
    expect(await valueOrPending(dns, source.next())).toBe('pending');
  });

  it('resolves concurrent next() calls with the same list', async () => {
    const dns = new FakeDns();
    const source = dns.source();
    dns.a = records(['10.0.0.1']);
    const [one, other] = [source.next(), source.next()];
    await dns.clock.run(0);
    expect(await one).toBe(await other);
  });

  it('queries AAAA records, and yields bracketed addresses in RFC 5952 form', async () => {
    const dns = new FakeDns();
    dns.aaaa = records(['2001:DB8:0:0::1']);
    const lists = dns.lists(dns.source({ type: 'AAAA' }));
    await dns.clock.run(0);
    expect([lists, dns.asked]).toEqual([[['[2001:db8::1]:80']], ['0 AAAA api.example.com']]);
  });
});

describe('dnsEndpoints with type "both"', () => {
  it('yields A and AAAA addresses, and refreshes after the shorter TTL', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 50);
    dns.aaaa = records(['2001:db8::1'], 40);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(40_000);
    expect(lists).toEqual([['10.0.0.1:80', '[2001:db8::1]:80']]);
    expect(dns.times).toEqual([0, 0, 40_000, 40_000]);
  });

  it.each(['ENODATA', 'ENOTFOUND'])('yields IPv6 addresses when there are no A records (%s)', async (code) => {
    const dns = new FakeDns();
    dns.a = dnsError(code);
    dns.aaaa = records(['2001:db8::1'], 40);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(0);
    expect([lists, dns.errors]).toEqual([[['[2001:db8::1]:80']], []]);
  });

  it('drops IPv6 addresses when the AAAA records disappear', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    dns.aaaa = records(['2001:db8::1']);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(0);
    dns.aaaa = dnsError('ENODATA');
    await dns.clock.run(MINUTE);
    expect(lists[1]).toEqual(['10.0.0.1:80']);
  });

  it('keeps IPv6 addresses when the AAAA query fails, and still updates IPv4 addresses', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    dns.aaaa = records(['2001:db8::1']);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(0);
    dns.a = records(['10.0.0.2']);
    dns.aaaa = dnsError('ESERVFAIL');
    await dns.clock.run(MINUTE);
    expect(lists[1]).toEqual(['10.0.0.2:80', '[2001:db8::1]:80']);
    expect(dns.errors.length).toBe(1);
  });

  it('yields A results within 50 ms if the AAAA query hangs, then reports its timeout', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    dns.aaaa = 'silence';
    const lists = dns.lists(dns.source({ type: 'both', timeoutMs: 2000 }));
    await dns.clock.run(50);
    expect([lists, dns.errors]).toEqual([[['10.0.0.1:80']], []]);
    await dns.clock.run(1950);
    expect(lists.length).toBe(1);
    expect(dns.errors).toEqual([
      expect.stringContaining('2000 dns-failed: some servers may be missing for api.example.com: the query for AAAA'),
    ]);
  });

  it('yields new A results within 50 ms, keeping old IPv6 addresses while AAAA is pending', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    dns.aaaa = records(['2001:db8::1']);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(0);
    dns.a = records(['10.0.0.2']);
    dns.aaaa = 'silence';
    await dns.clock.run(MINUTE + 50);
    expect(lists[1]).toEqual(['10.0.0.2:80', '[2001:db8::1]:80']);
  });

  it('merges A and AAAA answers into one update only if they arrive within 50 ms', async () => {
    for (const [delayMs, expected] of [
      [49, [['10.0.0.1:80', '[2001:db8::1]:80']]],
      [51, [['10.0.0.1:80'], ['10.0.0.1:80', '[2001:db8::1]:80']]],
    ] as const) {
      const dns = new FakeDns();
      const resolver: DnsResolver = {
        resolve4: () => Promise.resolve(records(['10.0.0.1'])),
        resolve6: () => new Promise((done) => dns.clock.after(delayMs, () => done(records(['2001:db8::1'])))),
        resolveSrv: () => Promise.reject(new Error('not asked')),
      };
      const lists = dns.lists(dns.source({ type: 'both', resolver }));
      await dns.clock.run(1000);
      expect(lists).toEqual(expected);
    }
  });

  it('keeps all addresses when one query fails and the other is empty', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    dns.aaaa = records(['2001:db8::1']);
    const lists = dns.lists(dns.source({ type: 'both' }));
    await dns.clock.run(0);
    dns.a = dnsError('ENODATA');
    dns.aaaa = dnsError('ESERVFAIL');
    await dns.clock.run(MINUTE);
    expect(lists.length).toBe(1);
  });
});

describe('dnsEndpoints TTL', () => {
  it('ignores missing TTLs, since Node.js reports them only for the first 256 records', async () => {
    const dns = new FakeDns();
    const [known, unknown] = [records(['10.0.0.1', '10.0.0.2'], 40), { address: '10.0.0.3' } as never];
    dns.a = [...known, unknown];
    dns.lists(dns.source());
    await dns.clock.run(MINUTE);
    expect(dns.times).toEqual([0, 40_000]);
  });
});

describe('dnsEndpoints query failures', () => {
  it.each<[string, AddressReply]>([
    ['the name is unknown', dnsError('ENOTFOUND')],
    ['the name has no such records', dnsError('ENODATA')],
    ['the answer is empty', []],
    ['the server fails', dnsError('ESERVFAIL')],
    ['the query times out', 'silence'],
    ['an address is malformed', records(['10.0.0.2', '10.0.0'])],
    ['an A record holds an IPv6 address', records(['2001:db8::1'])],
    ['a record is null', [null as never]],
    ['the reply is not an array', {} as never],
    ['there are too many records', records(Array.from({ length: 4097 }, (_, i) => `10.0.${i >> 8}.${i & 255}`))],
  ])('keeps the last good answer and reports an error when %s', async (_, reply) => {
    const dns = new FakeDns();
    const balancer = new RoundRobin();
    dns.a = records(['10.0.0.1']);
    const source = dns.source();
    const over = followEndpoints(balancer, source);
    await dns.clock.run(0);
    dns.a = reply;
    await dns.clock.run(MINUTE + 5000);
    expect(balancer.nodes).toEqual(['10.0.0.1:80']);
    expect(dns.errors).toEqual([
      expect.stringMatching(/^6[05]000 dns-failed: no servers found for api\.example\.com: ./),
    ]);
    dns.a = records(['10.0.0.2']);
    await dns.clock.run(MINUTE);
    expect(balancer.nodes).toEqual(['10.0.0.2:80']);
    await source.close();
    await over;
  });

  it('accepts exactly `maxNodes` records', async () => {
    const dns = new FakeDns();
    dns.a = records(Array.from({ length: 4096 }, (_, i) => `10.0.${i >> 8}.${i & 255}`));
    const lists = dns.lists(dns.source());
    await dns.clock.run(0);
    expect(lists[0]!.length).toBe(4096);
  });

  it("reports a DnsError with the resolver's error as its cause", async () => {
    const dns = new FakeDns();
    dns.a = dnsError('ESERVFAIL');
    const errors: DnsError[] = [];
    dns.lists(dns.source({ onError: (error) => errors.push(error) }));
    await dns.clock.run(0);
    expect(errors).toEqual([expect.any(DnsError)]);
    expect(errors[0]).toMatchObject({ code: 'dns-failed', outcome: 'failed', cause: dns.a });
  });

  it('backs off from 1 s up to half of `maxIntervalMs` before the first success', async () => {
    const dns = new FakeDns();
    dns.a = dnsError('ESERVFAIL');
    dns.lists(dns.source({ maxIntervalMs: MINUTE }));
    await dns.clock.run(2 * MINUTE);
    expect(dns.times).toEqual([0, 1000, 3000, 7000, 15_000, 31_000, 61_000, 91_000]);
  });

  it('adds up to 100 % jitter to the backoff', async () => {
    const dns = new FakeDns();
    dns.a = dnsError('ESERVFAIL');
    dns.lists(dns.source({ maxIntervalMs: MINUTE, random: () => 0.5 }));
    await dns.clock.run(MINUTE);
    expect(dns.times).toEqual([0, 1500, 4500, 10_500, 22_500, 46_500]);
  });

  it('starts the backoff at 30 s when it has a previous good answer', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 30);
    dns.lists(dns.source());
    await dns.clock.run(0);
    dns.a = dnsError('ESERVFAIL');
    await dns.clock.run(9 * MINUTE);
    expect(dns.times.map((at) => at / 1000)).toEqual([0, 30, 60, 120, 240, 390, 540]);
  });

  it('resets the backoff after a successful query', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1'], 30);
    dns.lists(dns.source());
    await dns.clock.run(0);
    dns.a = dnsError('ESERVFAIL');
    await dns.clock.run(100_000);
    dns.a = records(['10.0.0.1'], 30);
    await dns.clock.run(20_000);
    dns.a = dnsError('ESERVFAIL');
    await dns.clock.run(60_000);
    expect(dns.times.map((at) => at / 1000)).toEqual([0, 30, 60, 120, 150, 180]);
  });

  it('ignores a late answer to a query that has timed out', async () => {
    const dns = new FakeDns();
    let late: (reply: never[]) => void = () => {};
    const resolver = {
      resolve4: () => new Promise<never[]>((resolve) => (late = resolve)),
      resolve6: () => Promise.reject(new Error('not asked')),
      resolveSrv: () => Promise.reject(new Error('not asked')),
    };
    const lists = dns.lists(dns.source({ resolver }));
    await dns.clock.run(5000);
    late(records(['10.0.0.9']) as never[]);
    await dns.clock.run(500);
    expect([lists, dns.errors.length]).toEqual([[], 1]);
  });

  it('keeps retrying when `onError` throws', async () => {
    const dns = new FakeDns();
    dns.a = dnsError('ESERVFAIL');
    dns.lists(
      dns.source({
        onError: () => {
          throw new Error('unheard of');
        },
      }),
    );
    await dns.clock.run(3000);
    expect(dns.times).toEqual([0, 1000, 3000]);
  });
});

describe('dnsEndpoints with SRV records', () => {
  const record = (name: string, port: number, priority: number, weight: number) => ({ name, port, priority, weight });

  it('yields targets with port, priority and weight, sorted by priority', async () => {
    const dns = new FakeDns();
    dns.srv = [record('c.example.', 80, 20, 5), record('B.example', 81, 10, 1), record('a.example', 82, 10, 3)];
    const source = dns.source({ type: 'SRV', name: '_http._tcp.example.com' });
    expect(await valueOrPending(dns, source.next())).toMatchObject({
      value: [
        { node: 'a.example:82', weight: 3, priority: 10 },
        { node: 'b.example:81', weight: 1, priority: 10 },
        { node: 'c.example:80', weight: 5, priority: 20 },
      ],
    });
    expect(dns.asked).toEqual(['0 SRV _http._tcp.example.com']);
  });

  it('maps weight 0 to a tiny weight if other records share its priority (RFC 2782)', async () => {
    const dns = new FakeDns();
    dns.srv = [record('a.example', 80, 1, 0), record('b.example', 80, 1, 1), record('c.example', 80, 2, 0)];
    const { value } = (await valueOrPending(dns, dns.source({ type: 'SRV' }).next())) as IteratorResult<object[]>;
    expect(value).toMatchObject([{ weight: 0.01 }, { weight: 1 }, { node: 'c.example:80', weight: 1 }]);
  });

  it('queries every `minIntervalMs`, since Node.js reports no TTL for SRV records', async () => {
    const dns = new FakeDns();
    dns.srv = [record('a.example', 80, 1, 0)];
    dns.lists(dns.source({ type: 'SRV' }));
    await dns.clock.run(MINUTE);
    expect(dns.times).toEqual([0, 30_000, 60_000]);
  });

  it('yields an update when only a weight changes', async () => {
    const dns = new FakeDns();
    dns.srv = [record('a.example', 80, 1, 1)];
    const lists = dns.lists(dns.source({ type: 'SRV' }));
    await dns.clock.run(0);
    dns.srv = [record('a.example', 80, 1, 2)];
    await dns.clock.run(30_000);
    expect(lists.length).toBe(2);
  });

  it('uses the lowest priority value of a duplicated target', async () => {
    const dns = new FakeDns();
    dns.srv = [record('a.example', 80, 2, 9), record('a.example', 80, 1, 3), record('a.example', 80, 1, 4)];
    const { value } = (await valueOrPending(dns, dns.source({ type: 'SRV' }).next())) as IteratorResult<object[]>;
    expect(value).toEqual([{ node: 'a.example:80', weight: 4, priority: 1 }]);
  });

  it('skips and reports the address 0.0.0.0', async () => {
    const dns = new FakeDns();
    dns.a = records(['0.0.0.0', '10.0.0.1']);
    const lists = dns.lists(dns.source());
    await dns.clock.run(0);
    expect(lists).toEqual([['10.0.0.1:80']]);
    expect(dns.errors).toEqual([expect.stringContaining('is 0.0.0.0, which no server can have')]);
  });

  it('keeps the current nodes when a DNS filter answers with only "::"', async () => {
    const dns = new FakeDns();
    dns.aaaa = records(['2001:db8::1']);
    const lists = dns.lists(dns.source({ type: 'AAAA' }));
    await dns.clock.run(0);
    dns.aaaa = records(['::']);
    await dns.clock.run(MINUTE);
    expect(lists).toEqual([['[2001:db8::1]:80']]);
    expect(dns.errors[0]).toContain('is ::, which no server can have');
  });

  it('skips and reports a record with port 0, and keeps the others', async () => {
    const dns = new FakeDns();
    dns.srv = [record('a.example', 80, 1, 1), record('b.example', 0, 1, 1)];
    const lists = dns.lists(dns.source({ type: 'SRV' }));
    await dns.clock.run(0);
    expect(lists).toEqual([['a.example:80']]);
    expect(dns.errors).toEqual([expect.stringContaining('the SRV record of b.example has an invalid target, port, ')]);
  });

  it.each([
    ['the root as its target (no such service)', record('', 80, 1, 1)],
    ['an invalid name as its target', record('a b', 80, 1, 1)],
    ['an address as its target', record('10.0.0.1', 80, 1, 1)],
    ['no port', record('a.example', 0, 1, 1)],
    ['a port that is too large', record('a.example', 65_536, 1, 1)],
    ['a negative weight', record('a.example', 80, 1, -1)],
    ['a fractional priority', record('a.example', 80, 0.5, 1)],
  ])('reports a failure when the only record has %s', async (_, srv) => {
    const dns = new FakeDns();
    dns.srv = [srv];
    const lists = dns.lists(dns.source({ type: 'SRV' }));
    await dns.clock.run(0);
    expect([lists, dns.errors.length]).toEqual([[], 1]);
  });
});

describe('stopping dnsEndpoints', () => {
  it('close() ends pending iteration, stops querying, and is idempotent', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const source = dns.source();
    await valueOrPending(dns, source.next());
    const next = source.next();
    await source.close();
    await source.close();
    await source[Symbol.asyncDispose]();
    expect(await next).toEqual({ done: true, value: undefined });
    expect(await source.next()).toEqual({ done: true, value: undefined });
    await dns.clock.run(10 * MINUTE);
    expect(dns.times).toEqual([0]);
  });

  it('stops querying when a for-await loop exits', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const loop = (async () => {
      for await (const list of dns.source()) return list.length;
      return 0;
    })();
    expect(await valueOrPending(dns, loop)).toBe(1);
    await dns.clock.run(10 * MINUTE);
    expect(dns.times).toEqual([0]);
  });

  it('rejects next() with the abort reason and stops querying when the signal aborts', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const controller = new AbortController();
    const reason = new Error('enough');
    const source = dns.source({ signal: controller.signal });
    await valueOrPending(dns, source.next());
    const next = source.next();
    controller.abort(reason);
    await expect(next).rejects.toBe(reason);
    await expect(source.next()).rejects.toBe(reason);
    await dns.clock.run(10 * MINUTE);
    expect(dns.times).toEqual([0]);
  });

  it('ignores an in-flight query after close()', async () => {
    const dns = new FakeDns();
    dns.a = 'silence';
    const source = dns.source();
    const next = source.next();
    await source.close();
    await dns.clock.run(10 * MINUTE);
    expect(await next).toMatchObject({ done: true });
    expect([dns.times, dns.errors]).toEqual([[0], []]);
  });

  it('sends no query if the signal is already aborted', async () => {
    const dns = new FakeDns();
    const reason = new Error('too late');
    await expect(dns.source({ signal: AbortSignal.abort(reason) }).next()).rejects.toBe(reason);
    expect(dns.asked).toEqual([]);
  });

  it('stops querying when followEndpoints is aborted', async () => {
    const dns = new FakeDns();
    dns.a = records(['10.0.0.1']);
    const controller = new AbortController();
    const over = followEndpoints(new RoundRobin(), dns.source(), { signal: controller.signal });
    over.catch(() => {});
    await dns.clock.run(0);
    controller.abort(new Error('enough'));
    await expect(over).rejects.toThrow('enough');
    await dns.clock.run(10 * MINUTE);
    expect(dns.times).toEqual([0]);
  });
});

describe('options of dnsEndpoints', () => {
  it.each<[string, Partial<DnsEndpointsOptions>, string]>([
    ['a missing name', { name: undefined as never }, 'name'],
    ['an empty name', { name: '' }, 'name'],
    ['an IPv4 address as the name', { name: '10.0.0.1' }, 'name'],
    ['an IPv6 address as the name', { name: '::1' }, 'name'],
    ['a name with a space', { name: 'a b' }, 'name'],
    ['a URL as the name', { name: 'http://a.example' }, 'name'],
    ['an empty label', { name: 'a..example' }, 'name'],
    ['a label that is too long', { name: `${'a'.repeat(64)}.example` }, 'name'],
    ['a name that is too long', { name: 'abcdefg.'.repeat(32) }, 'name'],
    ['an unknown type', { type: 'MX' as never }, 'type'],
    ['the type "constructor"', { type: 'constructor' as never }, 'type'],
    ['a missing port', { port: undefined as never }, 'port'],
    ['port 0', { port: 0 }, 'port'],
    ['a port that is too large', { port: 65_536 }, 'port'],
    ['a port for SRV', { type: 'SRV', port: 80 }, 'port'],
    ['a `minIntervalMs` of 0', { minIntervalMs: 0 }, 'minIntervalMs'],
    ['a maximum below the minimum', { minIntervalMs: 30_000, maxIntervalMs: 29_999 }, 'maxIntervalMs'],
    ['an infinite `maxIntervalMs`', { maxIntervalMs: Infinity }, 'maxIntervalMs'],
    ['a `retryMs` of 0', { retryMs: 0 }, 'retryMs'],
    ['a `timeoutMs` of 0', { timeoutMs: 0 }, 'timeoutMs'],
    ['a `maxNodes` of 0', { maxNodes: 0 }, 'maxNodes'],
    ['host names in `servers`', { servers: ['ns.example'] }, 'servers'],
    ['`servers` together with `resolver`', { servers: ['10.0.0.2'], resolver: new FakeDns() }, 'servers'],
  ])('rejects %s', (_, options, option) => {
    const make = (): unknown => dnsEndpoints({ name: 'a.example', port: 80, ...options });
    expect(make).toThrow(expect.objectContaining({ code: 'invalid-option', option }));
  });

  it.each(['a.example.', 'A.Example', '_http._tcp.a.example', 'xn--bcher-kva.example', 'host'])(
    'accepts the name %s',
    (name) => {
      expect(() => dnsEndpoints({ name, port: 80 })).not.toThrow();
    },
  );

  it('raises the default `maxIntervalMs` to fit a large `minIntervalMs`', () => {
    expect(() => dnsEndpoints({ name: 'a.example', port: 80, minIntervalMs: 600_000 })).not.toThrow();
  });
});

it.each([800, 5000])(
  '`dnsEndpoints` retries a failed query after `retryMs` (%i), capped at `maxIntervalMs`',
  async (retryMs) => {
    const dns = new FakeDns();
    await using source = dns.source({ retryMs, minIntervalMs: 100, maxIntervalMs: 1000 });
    dns.lists(source);
    await dns.clock.run(1000);
    expect(dns.times).toEqual([0, Math.min(retryMs, 1000)]);
  },
);

it('`dnsEndpoints` yields the AAAA records when the A query fails first', async () => {
  const dns = new FakeDns();
  dns.a = dnsError('ESERVFAIL');
  dns.aaaa = records(['2001:db8::1']);
  await using source = dns.source({ type: 'both' });
  expect((await source.next()).value).toEqual([{ node: '[2001:db8::1]:80' }]);
});

it('`dnsEndpoints` silently ignores an SRV record with the target ".", including its weight', async () => {
  const dns = new FakeDns();
  dns.srv = [
    { name: '.', port: 80, priority: 0, weight: 5 },
    { name: 'a.test', port: 80, priority: 0, weight: 0 },
  ];
  await using source = dns.source({ type: 'SRV' });
  expect([(await source.next()).value, dns.errors]).toEqual([[{ node: 'a.test:80', priority: 0, weight: 1 }], []]);
});
