import { describe, expect, it } from 'vitest';
import { kubernetesEndpoints } from '../../../src/entries/kubernetes.ts';
import { follow } from './endpoints-fixture.ts';
import { MockApi, slice } from './mock-api.ts';

const pod = (address: string, conditions: object | null) => ({ addresses: [address], conditions });
const v6 = (name: string, ...addresses: string[]) => slice(name, addresses, { addressType: 'IPv6' });
const withPorts = (name: string, addresses: string[], ports: Record<string, number>) =>
  slice(name, addresses, { ports: Object.entries(ports).map(([name, port]) => ({ name, port })) });
const LEAVING = { ready: false, serving: true, terminating: true };

describe('the servers of a Service', () => {
  it('are merged from all slices, deduplicated and sorted', async () => {
    const { nodes } = await follow([slice('b', ['10.0.0.3', '10.0.0.1']), slice('a', ['10.0.0.2', '10.0.0.3'])]);
    expect(nodes()).toEqual(['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80']);
  });

  it('have the first address and the zone of their endpoint', async () => {
    const { lists } = await follow([slice('a', [{ addresses: ['10.0.0.2', '10.0.0.1'], zone: 'west' }])]);
    expect(lists).toEqual([[{ node: '10.0.0.2:80', weight: 1, zone: 'west' }]]);
  });

  it('are not affected by slices whose endpoints and ports are null', async () => {
    const { nodes, errors } = await follow([slice('a', null, { ports: null }), slice('b', ['10.0.0.1'])]);
    expect([nodes(), errors]).toEqual([['10.0.0.1:80'], []]);
  });

  it('are an empty list, without an error, when there are no pods', async () => {
    const { lists, errors } = await follow([slice('a', null, { ports: null })], { port: 'http' });
    expect([lists, errors]).toEqual([[[]], []]);
  });

  it('are an empty list when there are no slices, with an error that suggests checking the name', async () => {
    const { lists, errors } = await follow([]);
    expect(lists).toEqual([[]]);
    expect(errors.map(({ message }) => message)).toEqual([
      'the Service stock in the namespace shop has no EndpointSlices; check its name and its namespace. An ExternalName has none: use its DNS name',
    ]);
  });
});

describe('endpoint conditions', () => {
  it.each([
    [null, 1],
    [{}, 1],
    [{ ready: true, serving: false }, 1], // publishNotReadyAddresses
    [{ ready: false }, undefined],
    [{ ready: false, serving: true }, undefined],
    [LEAVING, 0],
    [{ terminating: true }, 0],
    [{ ready: true, serving: true, terminating: true }, 0],
    [{ ready: true, serving: false, terminating: true }, undefined],
  ])('an endpoint with %j gets the weight %s next to a ready endpoint', async (conditions, weight) => {
    const { lists } = await follow([slice('a', ['10.0.0.1', pod('10.0.0.2', conditions)])]);
    expect(lists[0]!.map((server) => server.weight)).toEqual(weight === undefined ? [1] : [1, weight]);
  });

  it('terminating pods keep serving while no ready pod exists', async () => {
    const { api, lists } = await follow([slice('a', [pod('10.0.0.1', LEAVING), pod('10.0.0.2', { ready: false })])]);
    await api.emit('ADDED', slice('b', ['10.0.0.3']));
    expect(lists.map((list) => list.map(({ weight }) => weight))).toEqual([[1], [0, 1]]);
  });

  it.each([
    ['a', 'b'],
    ['b', 'a'],
  ])('an endpoint is ready if slice %s marks it ready and slice %s marks it terminating', async (ready, leaving) => {
    const { lists } = await follow([
      slice(ready, ['10.0.0.1', '10.0.0.2']),
      slice(leaving, [pod('10.0.0.1', LEAVING)]),
    ]);
    expect(lists[0]![0]).toEqual({ node: '10.0.0.1:80', weight: 1 });
  });
});

describe('the address family', () => {
  const dual = [v6('a', 'fd00::1'), slice('b', ['10.0.0.1'])];

  it('defaults to IPv4 for dual-stack pods', async () => expect((await follow(dual)).nodes()).toEqual(['10.0.0.1:80']));

  it('can be chosen with `family`', async () =>
    expect((await follow(dual, { family: 'IPv6' })).nodes()).toEqual(['[fd00::1]:80']));

  it('is IPv6 for an IPv6-only Service, with equivalent addresses deduplicated', async () => {
    expect((await follow([v6('a', 'fd00::1', 'FD00:0::0001')])).nodes()).toEqual(['[fd00::1]:80']);
  });

  it.each([undefined, 'IPv4'] as const)(
    'does not switch to IPv6 when a pod is ready only in the IPv6 slice (`family`: %s)',
    async (family) => {
      const { lists, errors } = await follow([v6('a', 'fd00::1'), slice('b', [pod('10.0.0.1', { ready: false })])], {
        family,
      });
      expect([lists, errors]).toEqual([[[]], []]);
    },
  );

  it('is IPv6 where the IPv4 slice has no endpoints at all', async () => {
    expect((await follow([v6('a', 'fd00::1'), slice('b', null)])).nodes()).toEqual(['[fd00::1]:80']);
  });

  it('causes an error if the Service has no addresses of the requested family', async () => {
    const { lists, errors } = await follow([slice('a', ['10.0.0.1'])], { family: 'IPv6' });
    expect([lists, errors[0]!.message]).toEqual([[], expect.stringContaining('has no IPv6 addresses')]);
  });
});

describe('the port', () => {
  it.each([
    ['its name', { http: 80 }, undefined],
    ['its number, if it had no name', { '': 8080 }, undefined],
    ['its name, if it was given as a number', { http: 80 }, 80],
  ])('is still identified by %s after other ports are added', async (_, first, port) => {
    const { api, nodes, errors } = await follow([withPorts('a', ['10.0.0.1'], first)], { port });
    await api.emit('MODIFIED', slice('a', null, { ports: null }));
    await api.emit('MODIFIED', withPorts('a', ['10.0.0.2'], { admin: 81, http: 8080, metrics: 9090 }));
    expect([nodes(), errors]).toEqual([['10.0.0.2:8080'], []]);
  });

  it('can be renamed one slice at a time without dropping any pod', async () => {
    const named = (port: string) => [1, 2, 3].map((n) => withPorts(`s${n}`, [`10.0.0.${n}`], { [port]: 80 }));
    const { api, nodes } = await follow(named('web'));
    for (const renamed of named('http')) {
      await api.emit('MODIFIED', renamed);
      expect(nodes()).toEqual(['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80']);
    }
  });

  const udp = { name: 'dns', port: 53, protocol: 'UDP' };
  it.each([
    ['the only TCP port', [udp, { name: 'http', port: 80, protocol: 'TCP' }], undefined, 80],
    ['the only port, whatever its protocol', [udp], undefined, 53],
    ['the given number, if the Service has none', null, 7000, 7000],
  ])('resolves to %s', async (_, ports, port, expected) => {
    const { nodes } = await follow([slice('a', ['10.0.0.1'], { ports })], { port });
    expect(nodes()).toEqual([`10.0.0.1:${expected}`]);
  });

  it('is found by name in each slice, and slices without it are left out', async () => {
    const { nodes, errors } = await follow(
      [
        withPorts('a', ['10.0.0.1'], { metrics: 9090, http: 80 }),
        withPorts('b', ['10.0.0.2'], { http: 8080 }),
        withPorts('c', ['10.0.0.3'], { metrics: 9090 }),
      ],
      { port: 'http' },
    );
    expect([nodes(), errors]).toEqual([['10.0.0.1:80', '10.0.0.2:8080'], []]);
  });

  it('needs no name if it is the only one', async () => {
    expect((await follow([slice('a', ['10.0.0.1'], { ports: [{ port: 81 }] })])).nodes()).toEqual(['10.0.0.1:81']);
  });

  it.each([
    ['grpc', [{ http: 80, admin: 81 }], 'has no port named grpc; set port to one of "admin", "http"'],
    [undefined, [{ http: 80, admin: 81 }], 'has several ports; set port to one of "admin", "http"'],
    [undefined, [{ http: 80 }, { admin: 81 }], 'has several ports'],
    ['http', [{ '': 80 }], 'leave out the option port'],
    [80, [{ http: 8080 }], 'has no pod that listens on port 80'],
    [undefined, [{}], 'has no port; add one'],
  ])('reports `endpoints-refused` instead of guessing for port %s among %j', async (port, ports, advice) => {
    const slices = ports.map((one, n) => withPorts(`s${n}`, ['10.0.0.1'], one as Record<string, number>));
    const { lists, errors } = await follow(slices, { port });
    expect([lists, errors]).toMatchObject([
      [],
      [{ code: 'endpoints-refused', message: expect.stringContaining(advice) }],
    ]);
  });

  it('keeps the last server list and reports one error when the named port disappears', async () => {
    const { api, lists, codes } = await follow([slice('a', ['10.0.0.1'])], { port: 'http' });
    await api.emit('MODIFIED', withPorts('a', ['10.0.0.2'], { web: 80 }));
    await api.emit('MODIFIED', withPorts('a', ['10.0.0.3'], { web: 80 }));
    expect([lists.length, codes()]).toEqual([1, ['endpoints-refused']]);
  });
});

describe('an unusable entry', () => {
  it.each([
    ['address "010.0.0.1"', slice('odd', ['010.0.0.1'])],
    ['address "10.1"', slice('odd', ['10.1'])],
    ['address "10.0.0.256"', slice('odd', ['10.0.0.256'])],
    ['address "a.test/x"', slice('odd', ['a.test/x'])],
    ['address "::1]/["', v6('odd', '::1]/[')],
    ['address undefined', slice('odd', [{ addresses: null }])],
    ['addressType "FQDN"', slice('odd', ['a.test'], { addressType: 'FQDN' })],
    ['port null', slice('odd', ['10.0.0.2'], { ports: [{ name: 'http', port: null }] })],
    ['port 65536', withPorts('odd', ['10.0.0.2'], { http: 65_536 })],
    ['zone "a b"', slice('odd', [{ addresses: ['10.0.0.1'], zone: 'a b' }])],
  ])('is reported and skipped without affecting other entries: %s', async (what, odd) => {
    const { lists, errors } = await follow([odd, slice('usual', ['10.0.0.1'])]);
    expect(lists).toEqual([[{ node: '10.0.0.1:80', weight: 1 }]]);
    expect(errors).toMatchObject([{ message: expect.stringContaining(`${what} in the EndpointSlice odd`) }]);
  });
});

describe('maxNodes', () => {
  it('reports `too-large` for one endpoint too many, and keeps the last list', async () => {
    const { api, nodes, codes } = await follow([slice('a', ['10.0.0.1', '10.0.0.2'])], { maxNodes: 2 });
    await api.emit('ADDED', slice('b', ['10.0.0.3']));
    expect([nodes(), codes()]).toEqual([['10.0.0.1:80', '10.0.0.2:80'], ['too-large']]);
  });

  it('does not count replaced or deleted endpoints', async () => {
    const { api, nodes, codes } = await follow([slice('a', ['10.0.0.1']), slice('b', ['10.0.0.2'])], { maxNodes: 2 });
    await api.emit('MODIFIED', slice('a', ['10.0.0.3']));
    await api.emit('DELETED', slice('b', ['10.0.0.2']));
    await api.emit('ADDED', slice('c', ['10.0.0.4']));
    expect([nodes(), codes()]).toEqual([['10.0.0.3:80', '10.0.0.4:80'], []]);
  });

  it('also limits empty slices', async () => {
    expect((await follow([slice('a', null), slice('b', null)], { maxNodes: 1 })).codes()).toEqual(['too-large']);
  });
});

describe('kubernetesEndpoints', () => {
  it.each([
    ['service', undefined],
    ['service', 'stock,tier=web'],
    ['service', 'stock.shop.svc'],
    ['namespace', '..'],
    ['port', 0],
    ['port', 65_536],
    ['maxNodes', 0],
    ['watchMs', 999],
    ['backoffMs', 0],
    ['maxBackoffMs', NaN],
  ])('refuses the %s %j', (option, value) => {
    const make = () => kubernetesEndpoints(new MockApi().client(), { service: 'stock', [option]: value });
    expect(make).toThrow(expect.objectContaining({ code: 'invalid-option', option }));
  });
});

it('each slice with an unusable port is reported and left out', async () => {
  const { nodes, errors } = await follow([0, 80.5, 1].map((http, i) => withPorts(`s${i}`, ['10.0.0.1'], { http })));
  expect([nodes(), errors.length]).toEqual([['10.0.0.1:1'], 2]);
});
