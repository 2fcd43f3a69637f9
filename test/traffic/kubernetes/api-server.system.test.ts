import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { parseAllDocuments } from 'yaml';
import type { QuorateError } from '../../../src/entries/core.ts';
import { reverseProxy } from '../../../src/entries/http/node.ts';
import {
  connectKubernetes,
  kubernetesEndpoints,
  type KubernetesEndpointsOptions,
  type KubernetesOptions,
} from '../../../src/entries/kubernetes.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { isInstalled } from '../../support/servers/installed.ts';
import { startKubernetes, type KubernetesServer } from '../../support/servers/kubernetes.ts';
import { until } from '../../support/until.ts';
import { slice } from './mock-api.ts';

const SLICES = '/apis/discovery.k8s.io/v1/namespaces/default/endpointslices';
const rulesFor = (...verbs: string[]) => [{ apiGroups: ['discovery.k8s.io'], resources: ['endpointslices'], verbs }];

// The server refuses loopback addresses in slices. These are reserved for documentation, and no test dials them.
const [A, B, C] = ['192.0.2.1', '192.0.2.2', '192.0.2.3'];

describe.runIf(isInstalled('kubernetes'))('kubernetesEndpoints on a real API server', () => {
  let server: KubernetesServer;
  let token: string;

  beforeAll(async () => {
    server = await startKubernetes();
    token = await server.serviceAccount('reader', rulesFor('list', 'watch'));
  }, 180_000);
  afterAll(() => server.stop());

  /** Creates or replaces a slice. */
  async function put(service: string, content: ReturnType<typeof slice>): Promise<void> {
    const name = `${service}-${content.metadata.name}`;
    const object = { ...content, metadata: { name, labels: { 'kubernetes.io/service-name': service } } };
    let answer = await server.request('POST', SLICES, object);
    if (answer.status === 409) answer = await server.request('PUT', `${SLICES}/${name}`, object);
    expect(answer.body).toMatchObject({ kind: 'EndpointSlice' });
  }

  async function follow(options: KubernetesEndpointsOptions, clientOptions: KubernetesOptions = {}) {
    const client = await connectKubernetes({
      url: server.url,
      ca: server.ca,
      token,
      timeoutMs: 60_000,
      ...clientOptions,
    });
    onTestFinished(() => client.close());
    const errors: QuorateError[] = [];
    const onError = (error: unknown): void => void errors.push(error as QuorateError);
    const source = kubernetesEndpoints(client, { backoffMs: 20, onError, ...options });
    const next = async () => (await source.next()).value!;
    const nextNodes = async () => (await next()).map(({ node }) => node);
    return { source, errors, next, nextNodes, watch: vi.spyOn(client, 'watch'), request: vi.spyOn(client, 'request') };
  }

  it("follows one Service's slices with only the list and watch permissions", async () => {
    const ports = [
      { name: 'admin', port: 81 },
      { name: 'http', port: 80 },
    ];
    await put('other', slice('a', [C]));
    await put('stock', slice('empty', null, { ports: null }));
    await put('stock', slice('six', ['2001:db8::1'], { addressType: 'IPv6' }));
    await put('stock', slice('a', [{ addresses: [A], zone: 'west' }], { ports }));
    const { next, nextNodes, errors, request } = await follow({ service: 'stock', port: 'http' });
    expect(await next()).toEqual([{ node: `${A}:80`, weight: 1, zone: 'west' }]);
    await put('stock', slice('b', [B, { addresses: [C], conditions: { ready: false } }]));
    expect(await nextNodes()).toEqual([`${A}:80`, `${B}:80`]);
    await put(
      'stock',
      slice('a', [{ addresses: [A], conditions: { ready: false, serving: true, terminating: true } }]),
    );
    expect((await next()).map(({ weight }) => weight)).toEqual([0, 1]);
    await server.request('DELETE', `${SLICES}/stock-b`);
    expect(await next()).toEqual([{ node: `${A}:80`, weight: 1 }]);
    expect([errors, request.mock.calls.length]).toEqual([[], 1]);
  });

  it('reads a list of two pages', async () => {
    await Promise.all(Array.from({ length: 101 }, (_, n) => put('many', slice(`s${n}`, [`192.0.2.${n + 1}`]))));
    const { next, request } = await follow({ service: 'many' });
    expect(await next()).toHaveLength(101);
    expect(request).toHaveBeenCalledTimes(2);
  });

  it('starts a new watch when the server ends the old one', async () => {
    await put('renewed', slice('a', [A]));
    const { nextNodes, watch } = await follow({ service: 'renewed', watchMs: 1000, random: () => 0 });
    await nextNodes();
    await until(async () => watch.mock.calls.length > 1);
    expect(watch.mock.settledResults[0]).toMatchObject({ type: 'fulfilled' });
    await put('renewed', slice('a', [B]));
    expect(await nextNodes()).toEqual([`${B}:80`]);
  });

  it('does not keep the process alive while it watches', async () => {
    // The handles that keep the process alive. Other test files share the process, so only new sockets count.
    const handles = () => (process as unknown as { _getActiveHandles(): unknown[] })._getActiveHandles();
    const before = new Set(handles());
    const sockets = () => handles().filter((handle) => handle instanceof TLSSocket && !before.has(handle)).length;
    await put('quiet', slice('a', [A]));
    const { next } = await follow({ service: 'quiet' });
    await next();
    await put('quiet', slice('a', [B]));
    await next();
    await expect.poll(sockets).toBe(0);
  });

  it('names each missing permission, and works once it is granted', async () => {
    await put('guarded', slice('a', [A]));
    const { source, errors } = await follow({ service: 'guarded' }, { token: await server.serviceAccount('new') });
    const first = source.next();
    for (const verb of ['list', 'watch']) {
      const advice = `resources: ["endpointslices"], verbs: ["${verb}"] } to a Role in the namespace default, and bind that Role to system:serviceaccount:default:new`;
      await expect.poll(() => errors.at(-1)?.message).toContain(advice);
      await server.grant('new', rulesFor(verb));
    }
    expect((await first).value).toEqual([{ node: `${A}:80`, weight: 1 }]);
  });

  it('works with the Role from the guide', async () => {
    const [, yaml] = /^## Roles$[^]*?^```yaml\n([^]*?)^```/m.exec(readFileSync('docs/guide/kubernetes.md', 'utf8'))!;
    for (const document of parseAllDocuments(yaml!)) {
      const object = document.toJS() as { apiVersion: string; kind: string };
      await server.request(
        'POST',
        `/apis/${object.apiVersion}/namespaces/default/${object.kind.toLowerCase()}s`,
        object,
      );
    }
    const web = await server.serviceAccount('web');
    await expect.poll(async () => (await server.request('GET', SLICES, undefined, web)).status).toBe(200);
    await put('guide', slice('a', [A]));
    const { nextNodes, errors } = await follow({ service: 'guide' }, { token: web });
    await nextNodes();
    await put('guide', slice('a', [B]));
    expect([await nextNodes(), errors]).toEqual([[`${B}:80`], []]);
  });

  it('fetches a new token when the server refuses the old one', async () => {
    await put('rotated', slice('a', [A]));
    const tokens = [`${token.slice(0, -8)}AAAAAAAA`];
    const { nextNodes, errors } = await follow({ service: 'rotated' }, { token: () => tokens.shift() ?? token });
    expect([await nextNodes(), errors]).toEqual([[`${A}:80`], []]);
  });

  it('moves a reverse proxy to a new pod', async () => {
    async function listen(http: Server): Promise<string> {
      await once(http.listen(0, '127.0.0.1'), 'listening');
      onTestFinished(() => http.close().closeAllConnections());
      return `127.0.0.1:${(http.address() as AddressInfo).port}`;
    }
    const local = new Map<string, string>();
    for (const pod of [A, B]) local.set(`${pod}:80`, await listen(createServer((_, response) => response.end(pod))));
    await put('web', slice('a', [A]));
    const { source } = await follow({ service: 'web' });
    async function* mapped() {
      for await (const list of source) yield list.map((endpoint) => ({ ...endpoint, node: local.get(endpoint.node)! }));
    }
    await using proxy = reverseProxy({ servers: mapped() });
    const address = await listen(createServer(proxy));
    const ask = async () => (await fetch(`http://${address}`)).text();
    expect(await ask()).toBe(A);
    await put('web', slice('a', [B]));
    await expect.poll(ask).toBe(B);
  });

  it('relists when a server restart has expired its resourceVersion', { timeout: 180_000 }, async () => {
    const clock = new VirtualClock(); // holds the backoff until the server has restarted and the slice has changed
    await put('restarted', slice('a', [A]));
    const { nextNodes, errors, watch } = await follow({ service: 'restarted' }, { clock });
    await nextNodes();
    await put('restarted', slice('a', [B]));
    await nextNodes();
    await put('other', slice('a', [A])); // the server begins at a later version than the watch has seen
    await server.restart();
    await put('restarted', slice('a', [C]));
    await until(async () => (await server.request('GET', SLICES, undefined, token)).status === 200);
    let nodes: string[] | undefined;
    void nextNodes().then((list) => (nodes = list));
    await until(async () => (clock.advance(20), nodes !== undefined));
    expect(nodes).toEqual([`${C}:80`]);
    expect(errors[0]).toMatchObject({ code: 'connection-lost' });
    expect(watch.mock.settledResults).toContainEqual({
      type: 'rejected',
      value: expect.objectContaining({ status: 410 }),
    });
  });
});
