import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { request } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, onTestFinished, vi } from 'vitest';
import { etcdGateway } from 'quorate/coordination/etcd-gateway';
import { httpCheck } from 'quorate/health/node';
import { balancedFetch } from 'quorate/http';
import { fetchListener, reverseProxy } from 'quorate/http/node';
import { inspect } from 'quorate/inspect';
import { connectKubernetes, kubernetesEndpoints } from 'quorate/kubernetes';
import { VirtualClock } from 'quorate/testing';
import { Notifications, sqliteDatabase } from 'quorate/transaction';
import { openWebSocketTransport } from 'quorate/transport/websocket/node';
import { download } from '../../../src/tools/supervisor/agent/archive.ts';
import { embeddedFixture } from '../../services/coordination/embedded/store-fixture.ts';
import { MockApi } from '../../traffic/kubernetes/mock-api.ts';
import type { Rows } from '../parts.ts';
import { httpPeer } from './peers.ts';

export default {
  http: {
    async 'a health check of `balancedFetch` does not follow a redirect, which may lead to a healthy server'() {
      const [clock, fetch] = [new VirtualClock(), vi.fn(async () => new Response())];
      await using _ = balancedFetch({ servers: ['a.test'], checks: '/up', fetch, clock });
      await clock.run(10_000);
      expect(fetch).toHaveBeenCalledWith('http://a.test/up', expect.objectContaining({ redirect: 'manual' }));
    },
  },

  'http/node': {
    async '`reverseProxy` names `TE` in `Connection` when it forwards `TE: trailers`'() {
      const server = await httpPeer();
      await using proxy = reverseProxy({ servers: [server.url] });
      const { url } = await httpPeer(proxy);
      await once(request(url, { headers: { te: 'gzip, trailers' }, agent: false }).end(), 'response');
      expect(server.requests[0]!.headers).toMatchObject({
        te: 'trailers',
        connection: expect.stringMatching(/\bte\b/),
      });
    },

    async '`fetchListener` states the length of a text in bytes'() {
      const { url } = await httpPeer(fetchListener(() => new Response('é😀')));
      const response = await fetch(url);
      expect([response.headers.get('content-length'), await response.text()]).toEqual(['6', 'é😀']);
    },
  },

  'health/node': {
    async "`httpCheck` sends the server's host and port as `Host`, unless its headers have another"() {
      const { host, requests } = await httpPeer();
      for (const headers of [{}, { host: 'stock.test' }]) await httpCheck({ headers })(host, new AbortController());
      expect(requests.map(({ headers }) => headers.host)).toEqual([host, 'stock.test']);
    },
  },

  kubernetes: {
    async 'a Kubernetes request declares its body as JSON, and escapes its path'() {
      const { url, requests } = await httpPeer();
      await using client = await connectKubernetes({ url, token: 't' });
      const resource = { group: 'coordination.k8s.io', version: 'v1', plural: 'leases' };
      await client.request({ verb: 'update', resource, namespace: 'n', name: 'a/b', body: { é: 1 } });
      const headers = { 'content-type': 'application/json', 'content-length': '8', authorization: 'Bearer t' };
      expect(requests).toMatchObject([
        { method: 'PUT', url: '/apis/coordination.k8s.io/v1/namespaces/n/leases/a%2Fb', headers },
      ]);
    },

    async 'a Kubernetes watch sends `timeoutSeconds` as a whole number'() {
      const api = new MockApi();
      await using endpoints = kubernetesEndpoints(api.client(), { service: 'stock', random: () => 0.123_456 });
      void endpoints.next();
      await api.clock.run(1000);
      expect(api.requests.find(({ isWatch }) => isWatch)!.query['timeoutSeconds']).toMatch(/^\d+$/);
    },
  },

  transaction: {
    async 'a webhook declares JSON, and has its timestamp in whole seconds'() {
      const database = sqliteDatabase(new DatabaseSync(':memory:'), { clock: new VirtualClock(0, 1_700_000_000_750) });
      const [notifications, send] = [new Notifications(database), vi.fn()];
      await notifications.createTable();
      await database.transaction((query) =>
        notifications.add(query, { id: 'n', about: 'order', to: 'https://a.test', body: 1 }),
      );
      await using relay = notifications.relay(send);
      await relay.idle();
      const headers = { 'content-type': 'application/json', 'webhook-timestamp': '1700000000' };
      expect(send.mock.lastCall![0]).toMatchObject({ headers });
    },
  },

  inspect: {
    async 'the event stream states its content type, and that proxies must not buffer it'() {
      await using inspection = inspect({}, { token: false });
      const response = await inspection(
        new Request('http://localhost/events', { headers: { accept: 'text/event-stream' } }),
      );
      await response.body!.cancel();
      expect(Object.fromEntries(response.headers)).toMatchObject({
        'content-type': 'text/event-stream',
        'x-accel-buffering': 'no',
      });
    },
  },

  'coordination/etcd-gateway': {
    async 'the etcd gateway declares JSON in its responses, including errors'() {
      const place = await embeddedFixture(['a']);
      onTestFinished(() => place.remove!());
      const gateway = etcdGateway(await place.open());
      for (const body of ['{"key":"YQ=="}', '{']) {
        const { headers } = await gateway(new Request('http://localhost/v3/kv/range', { method: 'POST', body }));
        expect(headers.get('content-type')).toBe('application/json');
      }
    },
  },

  'transport/websocket/node': {
    async 'a WebSocket transport that listens on IPv6 has an address with brackets'() {
      await using transport = await openWebSocketTransport({
        id: 'a',
        cluster: 'test',
        listen: { host: '::1', port: 0 },
      });
      expect(transport.address).toMatch(/^ws:\/\/\[::1\]:\d+\//);
    },
  },

  supervisor: {
    async 'a download asks for the archive without compression in transit, since its checksum covers the stored bytes'() {
      const [{ url, requests }, folder] = [await httpPeer(), mkdtempSync(join(tmpdir(), 'quorate-download-'))];
      onTestFinished(() => rmSync(folder, { recursive: true }));
      const sha256 = '44136fa355b3678a1146ad16f7e8649e94fb4fc21fe77e8310c060f61caaff8a';
      await download({ url, sha256 }, join(folder, 'archive'), new AbortController().signal);
      expect(requests[0]!.headers['accept-encoding']).toBe('identity');
    },
  },
} satisfies Rows;
