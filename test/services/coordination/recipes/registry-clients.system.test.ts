import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RoundRobin, StaticRoundRobin } from '../../../../src/entries/balancer.ts';
import { followEndpoints } from '../../../../src/entries/balancer/layers.ts';
import { MemberRegistry, Registry, type ServiceRegistry } from '../../../../src/entries/coordination.ts';
import { seededRandom } from '../../../../src/entries/core.ts';
import { balancedFetch, type BalancedFetchOptions } from '../../../../src/entries/http.ts';
import { reverseProxy } from '../../../../src/entries/http/node.ts';
import { Membership } from '../../../../src/entries/membership.ts';
import {
  defineService,
  implement,
  method,
  rpcClient,
  rpcServer,
  type,
  type RpcClientOptions,
} from '../../../../src/entries/rpc.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { openTcpTransport } from '../../../../src/entries/transport/tcp.ts';
import { fakeFetch } from '../../../traffic/http/fake-fetch.ts';
import { catchWarnings } from '../../../support/warnings.ts';
import { Owners } from '../owners.ts';

const names = defineService('names', { who: method({ output: type<string>() }) });
const BAD_ADDRESS = '127.0.0.1:undefined';

function onMembers({ clock }: Owners): ServiceRegistry {
  const gpid = { ip: '10.0.0.1', port: 1, startTimeUs: 1, pid: 1 };
  return new MemberRegistry(new Membership({ transport: new MemoryNetwork({ clock }).transport('m'), gpid, clock }));
}

describe.each([
  ['Registry', (time: Owners): ServiceRegistry => new Registry(time.open())],
  ['MemberRegistry', onMembers],
])('clients of a %s', (_, open) => {
  function setUp() {
    const time = new Owners();
    const { clock } = time;
    const registry = open(time);
    const network = new MemoryNetwork({ clock });
    const register = (address: string, weight = 1) => time.settled(registry.register('api', { address, weight }));
    const http = (options: Partial<BalancedFetchOptions> = {}) => {
      const { fetch } = fakeFetch(() => 200);
      return balancedFetch({ servers: registry.endpoints('api'), fetch, clock, timeoutMs: 100, ...options });
    };
    const rpc = (options: Partial<RpcClientOptions> = {}) => {
      const servers = registry.endpoints('api');
      const transport = network.transport('client');
      return rpcClient({ transport, servers, clock, random: seededRandom(1), ...options }).service(names);
    };
    const serve = (address: string, weight = 1) => {
      rpcServer({ services: [implement(names, { who: () => address })], clock }).listen(network.transport(address));
      return register(address, weight);
    };
    return { time, clock, registry, register, http, rpc, serve };
  }

  it('`balancedFetch` reports a malformed address and keeps tracking the valid servers', async () => {
    const { time, clock, register, http } = setUp();
    const a = await register('a:80');
    const errors: unknown[] = [];
    const api = http({ onError: (error) => errors.push(error) });
    await register(BAD_ADDRESS);
    await register('b:80');
    await time.settled(a.drain());
    await clock.run(1);
    expect(api.status()).toMatchObject([
      { url: 'http://a', weight: 0 },
      { url: 'http://b', weight: 1 },
    ]);
    expect(String(errors[0])).toContain(BAD_ADDRESS);
  });

  it('`reverseProxy` skips a malformed address', async () => {
    catchWarnings();
    const { clock, registry, register } = setUp();
    await register(BAD_ADDRESS);
    await register('a:80');
    const proxy = reverseProxy({ servers: registry.endpoints('api'), clock });
    onTestFinished(() => proxy.close());
    await clock.run(1);
    expect(proxy.status()).toMatchObject([{ url: 'http://a' }]);
  });

  it.each([BAD_ADDRESS, 'http://a/b', 'x'.repeat(129), 'constructor'])(
    '`rpcClient` over TCP routes around an invalid address (%#)',
    async (bad) => {
      catchWarnings();
      const { clock, registry, register } = setUp();
      const probe = createServer().listen(0, '127.0.0.1');
      await once(probe, 'listening');
      const listen = { host: '127.0.0.1', port: (probe.address() as AddressInfo).port };
      await once(probe.close(), 'close');
      const address = `${listen.host}:${listen.port}`;
      await using served = await openTcpTransport({ id: address, cluster: 'test', listen });
      await using server = rpcServer({ services: [implement(names, { who: () => 'good' })] });
      server.listen(served);
      await register(bad);
      await register(address);
      await using transport = await openTcpTransport({ id: 'client', cluster: 'test', listen: null });
      await using client = rpcClient({ transport, servers: registry.endpoints('api'), balancer: new RoundRobin() });
      await clock.run(1);
      for (let i = 0; i < 4; i++) expect(await client.service(names).who()).toBe('good');
    },
  );

  it('a balancer reports a server with an unsupported weight and keeps the other servers', async () => {
    const { clock, registry, register } = setUp();
    await register('a:80', 0.5);
    await register('b:80');
    const [balancer, errors] = [new StaticRoundRobin(), [] as unknown[]];
    void followEndpoints(balancer, registry.endpoints('api'), { onError: (error) => errors.push(error) });
    await clock.run(1);
    expect(balancer.nodes).toEqual(['b:80']);
    expect(errors).toMatchObject([{ option: 'weight of a:80' }]);
  });

  it('`balancedFetch` names the malformed address in its error when no other server exists', async () => {
    catchWarnings();
    const { time, register, http } = setUp();
    await register(BAD_ADDRESS);
    await expect(time.settled(http().fetch('/'))).rejects.toThrow(/there are no servers.*127.0.0.1:undefined/);
  });

  it('`rpcClient` explains why none of the listed servers is usable', async () => {
    catchWarnings();
    const { time, register, rpc } = setUp();
    await register('a:80', 0.5);
    expect(await time.rejection(rpc({ balancer: new StaticRoundRobin() }).who())).toMatchObject({
      code: 'no-node',
      message: expect.stringContaining('weight of a:80 is 0.5'),
    });
  });

  it('get an empty-server-list error for a service without instances', async () => {
    const { time, http, rpc } = setUp();
    await expect(time.settled(http().fetch('/'))).rejects.toThrow(/is empty, or has not come yet$/);
    await expect(time.settled(rpc().who())).rejects.toThrow('must be one that a server has registered');
  });

  it('get an error that suggests `endpoints()` when given `watch()`', async () => {
    catchWarnings();
    const { time, registry, register, http, rpc } = setUp();
    await register('a:80');
    const watch = () => ({ servers: registry.watch('api') as never });
    await expect(time.settled(http(watch()).fetch('/'))).rejects.toThrow('endpoints(), not watch()');
    await expect(time.settled(rpc(watch()).who())).rejects.toThrow('endpoints(), not watch()');
  });

  it('get an error that mentions draining when all servers are draining', async () => {
    const { time, clock, serve, http, rpc } = setUp();
    await time.settled((await serve('a:80')).drain());
    const [api, client] = [http(), rpc()];
    await clock.run(1);
    await expect(time.settled(api.fetch('/'))).rejects.toThrow('http://a is draining or has weight 0');
    expect(await time.rejection(client.who())).toMatchObject({
      name: 'NoNodeError',
      nodes: 1,
      message: expect.stringContaining('all 1 servers of the service names are draining or have weight 0'),
    });
  });

  it('keep the last server after it has deregistered, with its last weight', async () => {
    const { time, clock, register, http } = setUp();
    const a = await register('a:80');
    const api = http();
    await time.settled(a.drain());
    await clock.run(1);
    await time.settled(a.deregister());
    await clock.run(60_000);
    expect(api.status()).toMatchObject([{ url: 'http://a', weight: 0 }]);
  });

  it.each([1.1, 3])(
    '`rpcClient` distributes sequential calls in proportion to the weights %d and 1',
    async (weight) => {
      const { time, serve, rpc } = setUp();
      await serve('a', weight);
      await serve('b');
      const { who } = rpc();
      const count = async (): Promise<number> => {
        let heavy = 0;
        for (let i = 0; i < 2000; i++) if ((await who()) === 'a') heavy++;
        return heavy;
      };
      expect(Math.abs((await time.settled(count())) / 2000 - weight / (weight + 1))).toBeLessThan(0.03);
    },
  );
});
