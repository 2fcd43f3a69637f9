import { describe, expect, it } from 'vitest';
import { followEndpoints, RoundRobin } from '../../../src/entries/balancer.ts';
import { balancedFetch } from '../../../src/entries/http.ts';
import { kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { defineService, implement, method, rpcClient, rpcServer, type } from '../../../src/entries/rpc.ts';
import { MemoryNetwork } from '../../../src/entries/transport/memory.ts';
import { nextTurn } from '../../support/next-turn.ts';
import { MockApi, slice } from './mock-api.ts';

function setUp() {
  const api = Object.assign(new MockApi(), { items: [slice('a', ['10.0.0.1'])] });
  const leaving = { addresses: ['10.0.0.1'], conditions: { ready: false, serving: true, terminating: true } };
  const replacePod = () => api.emit('MODIFIED', slice('a', [leaving, '10.0.0.2']));
  return { api, replacePod, servers: kubernetesEndpoints(api.client(), { service: 'stock' }) };
}

/** Responds with the requested host, without using the network. */
const fetch = async (input: string | URL | Request) =>
  new Response(new URL(input instanceof Request ? input.url : input).host);

describe('when a pod is replaced', () => {
  it('a balancer keeps the terminating pod listed, but picks only the new pod', async () => {
    const { servers, replacePod } = setUp();
    const balancer = new RoundRobin();
    const following = followEndpoints(balancer, servers);
    await nextTurn();
    await replacePod();
    expect([balancer.nodes.length, balancer.pick().node, balancer.pick().node]).toEqual([
      2,
      '10.0.0.2:80',
      '10.0.0.2:80',
    ]);
    await servers.close();
    await following;
  });

  it('balancedFetch switches to the new pod', async () => {
    const { servers, replacePod } = setUp();
    await using stock = balancedFetch({ servers, fetch });
    const ask = async () => (await stock.fetch('/')).text();
    expect(await ask()).toBe('10.0.0.1');
    await replacePod();
    expect([await ask(), await ask()]).toEqual(['10.0.0.2', '10.0.0.2']);
  });

  it('rpcClient switches to the new pod', async () => {
    const { servers, replacePod } = setUp();
    const stock = defineService('stock', { who: method({ input: type<null>(), output: type<string>() }) });
    const network = new MemoryNetwork();
    const pods = ['10.0.0.1:80', '10.0.0.2:80'].map((id) => {
      const server = rpcServer({ services: [implement(stock, { who: () => id })] });
      server.listen(network.transport(id));
      return server;
    });
    await using client = rpcClient({ transport: network.transport('web'), servers });
    const ask = () => client.service(stock).who(null);
    expect(await ask()).toBe('10.0.0.1:80');
    await replacePod();
    expect([await ask(), await ask()]).toEqual(['10.0.0.2:80', '10.0.0.2:80']);
    await Promise.all(pods.map((pod) => pod.close()));
  });
});

describe('when a Service has no pods left', () => {
  it.each([
    [{}, 'no-server'],
    [{ allowEmpty: false }, '10.0.0.1'],
  ])('balancedFetch with %j gets %s', async (options, expected) => {
    const { api, servers } = setUp();
    await using stock = balancedFetch({ servers, fetch, onError() {}, ...options });
    await stock.ready();
    await api.emit('MODIFIED', slice('a', []));
    const answer = stock.fetch('/').then((response) => response.text());
    expect(await answer.catch(({ code }: { code: string }) => code)).toBe(expected);
  });

  it('a balancer and an RPC client drop the last pod', async () => {
    const { api, servers } = setUp();
    const balancer = new RoundRobin();
    void followEndpoints(balancer, servers);
    await using client = rpcClient({ transport: new MemoryNetwork().transport('web'), servers });
    await nextTurn();
    await api.emit('MODIFIED', slice('a', []));
    expect([balancer.nodes, client.status().servers]).toEqual([[], []]);
    await servers.close();
  });
});

describe('closing balancedFetch', () => {
  it('ends the watch without waiting for another list', async () => {
    const { api, servers } = setUp();
    const stock = balancedFetch({ servers, fetch });
    await nextTurn();
    await stock.close();
    await nextTurn();
    expect(api.watch.destroyed).toBe(true);
  });
});
