import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { dnsEndpoints, type DnsEndpoints, type DnsEndpointsOptions } from 'quorate/health/node';
import { VirtualClock } from 'quorate/testing';
import { bundle } from '../../e2e/process/bundle.ts';
import { DnsServer, type Zone } from './dns-server.ts';

interface Fixture {
  readonly server: DnsServer;
  readonly source: DnsEndpoints;
  readonly clock: VirtualClock;
  readonly errors: string[];
}

/** Creates a source that queries a local DNS server through the Node.js resolver. Only its timers are virtual. */
async function setUp(zone: Zone, options: Partial<DnsEndpointsOptions> = {}): Promise<Fixture> {
  const server = await DnsServer.listen(zone);
  const clock = new VirtualClock();
  const errors: string[] = [];
  const onError = (error: Error): unknown => errors.push(error.message);
  const port = options.type === 'SRV' ? {} : { port: 80 };
  const servers = [server.address];
  const fixed = { name: 'api.example.com', servers, clock, random: () => 0, onError };
  const source = dnsEndpoints({ ...fixed, ...port, ...options });
  onTestFinished(async () => {
    await source.close();
    await server[Symbol.asyncDispose]();
  });
  return { server, source, clock, errors };
}

describe('dnsEndpoints against a real DNS server', () => {
  it('queries again after the TTL, and yields the new list', async () => {
    const { server, source, clock } = await setUp({ a: ['10.0.0.2', '10.0.0.1'], ttl: 45 });
    expect((await source.next()).value).toEqual([{ node: '10.0.0.1:80' }, { node: '10.0.0.2:80' }]);
    server.zone = { a: ['10.0.0.3'], ttl: 45 };
    clock.advance(44_999);
    expect(server.asked).toEqual(['api.example.com']);
    clock.advance(1);
    expect((await source.next()).value).toEqual([{ node: '10.0.0.3:80' }]);
    expect(server.asked).toEqual(['api.example.com', 'api.example.com']);
  });

  it('yields bracketed IPv6 addresses when there are no A records', async () => {
    const { source, errors } = await setUp({ aaaa: ['2001:db8:0:0:0:0:0:7'], ttl: 45 }, { type: 'both' });
    expect((await source.next()).value).toEqual([{ node: '[2001:db8::7]:80' }]);
    expect(errors).toEqual([]);
  });

  it('yields SRV targets with their priorities and weights', async () => {
    const zone: Zone = {
      srv: [
        [10, 60, 8080, 'a.example.com'],
        [20, 0, 8081, 'b.example.com'],
      ],
    };
    const { source, server } = await setUp(zone, { type: 'SRV', name: '_http._tcp.example.com' });
    expect((await source.next()).value).toEqual([
      { node: 'a.example.com:8080', weight: 60, priority: 10 },
      { node: 'b.example.com:8081', weight: 1, priority: 20 },
    ]);
    expect(server.asked).toEqual(['_http._tcp.example.com']);
  });

  it('reports a failure when the SRV target is "."', async () => {
    const { source, errors } = await setUp({ srv: [[0, 0, 80, '.']] }, { type: 'SRV' });
    const next = source.next();
    await expect.poll(() => errors).toEqual(['no servers found for api.example.com: there are no such records']);
    await source.close();
    await next;
  });

  it('keeps the last good answer on NXDOMAIN, and recovers later', async () => {
    const { server, source, clock, errors } = await setUp({ a: ['10.0.0.1'], ttl: 30 });
    await source.next();
    server.zone = 'unknown';
    const next = source.next();
    const asked = server.nextQuery();
    clock.advance(30_000);
    await asked;
    await expect.poll(() => errors).toEqual(['no servers found for api.example.com: there are no such records']);
    server.zone = { a: ['10.0.0.2'], ttl: 30 };
    clock.advance(30_000);
    expect((await next).value).toEqual([{ node: '10.0.0.2:80' }]);
  });

  it('reports a failure when the query times out', async () => {
    const { server, source, clock, errors } = await setUp('silence');
    const next = source.next();
    await server.nextQuery();
    clock.advance(5000);
    expect(errors).toEqual([
      'no servers found for api.example.com: the query for A records of api.example.com had no answer within 5000 ms',
    ]);
    await source.close();
    await next;
  });

  it("cancels the Node.js resolver's pending query on close()", async () => {
    const cancel = vi.spyOn(Resolver.prototype, 'cancel');
    onTestFinished(() => cancel.mockRestore());
    const { server, source } = await setUp('silence');
    const next = source.next();
    await server.nextQuery();
    await source.close();
    expect(cancel).toHaveBeenCalledTimes(1);
    await next;
  });
});

describe('a process that uses dnsEndpoints', () => {
  /** Bundles and runs a program against the package's sources, and returns its output. */
  async function run(program: string): Promise<string> {
    const folder = mkdtempSync(join(tmpdir(), 'quorate-dns-'));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const source = join(folder, 'program.ts');
    writeFileSync(source, program);
    await bundle(folder, [source]);
    const { stdout } = await promisify(execFile)(process.execPath, [join(folder, 'program.mjs')], { timeout: 20_000 });
    return stdout.trim();
  }

  function program(server: DnsServer, use: string): string {
    return `
      import { dnsEndpoints } from 'quorate/health/node';
      const servers = ['${server.address}'];
      const source = dnsEndpoints({ name: 'a.example', port: 80, servers, timeoutMs: 600_000 });
      ${use}`;
  }

  it('exits even though a later query is scheduled', async () => {
    await using server = await DnsServer.listen({ a: ['10.0.0.1'], ttl: 600 });
    expect(await run(program(server, 'console.log((await source.next()).value[0].node);'))).toBe('10.0.0.1:80');
  });

  it('exits promptly after close(), even with an unanswered query', async () => {
    await using server = await DnsServer.listen('silence');
    // The Node.js resolver times out after a few seconds anyway, so check that the query was cancelled.
    const use = `
      const { prototype } = (await import('node:dns/promises')).Resolver;
      const { resolve4 } = prototype;
      prototype.resolve4 = function (...question) {
        const answer = resolve4.apply(this, question);
        answer.catch(({ code }) => console.log(code));
        return answer;
      };
      void source.next();
      await source.close();`;
    expect(await run(program(server, use))).toBe('ECANCELLED');
  });
});
