import { once } from 'node:events';
import { request, type IncomingMessage } from 'node:http';
import { credentials } from '@grpc/grpc-js';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { openStoreReplica, type StoreMember } from '../../../../src/entries/coordination/embedded.ts';
import { openEtcdServer, type EtcdServerOptions } from '../../../../src/entries/coordination/etcd-server.ts';
import { systemClock } from '../../../../src/entries/core.ts';
import { MemoryJournal } from '../../../../src/entries/storage/memory.ts';
import { MemoryNetwork } from '../../../../src/entries/transport/memory.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import { dial, frame, send } from '../../../traffic/rpc/grpc/scene.ts';
import { Authority } from '../../../transport/certificates.ts';
import { embeddedFixture } from '../embedded/store-fixture.ts';
import { base64 } from '../etcd-gateway/requests.ts';
import { EtcdClient } from './client.ts';

const listen = { host: '127.0.0.1', port: 0 };
const [key, token] = [base64('a'), 'a-token-of-a-test'];

let store: StoreMember;
beforeAll(async () => void (store = (await (await embeddedFixture(['a'])).open()) as StoreMember));
afterAll(() => store.close());

async function serve(options: Partial<EtcdServerOptions> = {}, member = store) {
  const errors: unknown[] = [];
  const server = await openEtcdServer(member, { listen, onError: (error) => void errors.push(error), ...options });
  const clients: EtcdClient[] = [];
  const connect = (...more: [object?, ConstructorParameters<typeof EtcdClient>[2]?]): EtcdClient => {
    clients.push(new EtcdClient(server.port, ...more));
    return clients.at(-1)!;
  };
  onTestFinished(async () => {
    for (const client of clients) client.close();
    await server.close();
    expect(errors).toEqual([]);
  });
  const post = (path: string, body: object, headers = {}): Promise<Response> =>
    fetch(`http://${server.address}/v3/${path}`, { method: 'POST', body: JSON.stringify(body), headers });
  return { server, connect, post, client: connect() };
}

describe('the etcd server', () => {
  it('serves JSON and gRPC on one port, and round-trips all 256 byte values between them', async () => {
    const { client, post } = await serve();
    const value = Buffer.from(Array.from({ length: 256 }, (_, byte) => byte)).toString('base64');
    await post('kv/put', { key: value, value });
    expect(await client.call('KV/Range', { key: value })).toMatchObject({ kvs: [{ key: value, value }] });
  });

  it('includes the cluster id, member id and term in response headers', async () => {
    const [{ client }, other] = [await serve(), await serve({ cluster: 'other' })];
    const { header, leader, raftTerm, version } = await client.call('Maintenance/Status');
    expect([leader, raftTerm, version]).toEqual([header.member_id, `${store.node.status().term}`, '3.5.13']);
    const created = await client.open('Watch/Watch').ask({ create_request: { key } });
    expect(created).toMatchObject({ header: { ...header, raft_term: raftTerm } });
    expect((await other.client.call('KV/Range', { key })).header.cluster_id).not.toBe(header.cluster_id);
  });

  it.each([
    ['Cluster/MemberAdd', {}, 'MemberAdd of etcd\'s API; use "quorate cluster add"'],
    ['Maintenance/Snapshot', {}, 'Snapshot of etcd\'s API; use "quorate cluster backup"'],
    ['Maintenance/Alarm', { action: 1, alarm: 1 }, 'changes of alarms'],
    ['Auth/RoleAdd', {}, 'RoleAdd'],
  ])('answers %s with UNIMPLEMENTED', async (name, body, text) => {
    expect(await (await serve()).client.ask(name, body)).toContain(`12 quorate does not implement ${text}`);
  });

  it('rejects corrupt, non-Protobuf and oversized messages, and stores nothing', async () => {
    const { server, client } = await serve();
    const [session, before] = [await dial(server.address), store.contents().revision];
    const put = async (body: Uint8Array, fields = {}) =>
      (await send(session, 'etcdserverpb.KV/Put', body, fields)).status;
    expect(await put(envelope(0, Uint8Array.of(10, 9, 97)), { 'content-type': 'application/grpc' })).toBe(13);
    expect(await put(frame({ key: 'a' }))).toBe(12);
    expect(await client.ask('KV/Put', { key, value: Buffer.alloc(2 * 1024 ** 2) })).toMatch(/^8 /);
    expect(store.contents().revision).toBe(before);
  });

  it('keeps watches open after the client has sent its last request', async () => {
    const watch = (await serve()).client.open('Watch/Watch');
    await watch.ask({ create_request: { key } });
    watch.stream.end();
    await store.put('a', 'later');
    expect(await watch.next()).toMatchObject({ events: [{ kv: { value: base64('later') } }] });
  });

  it("removes a client's watches when the client cancels its stream", async () => {
    const watch = (await serve()).client.open('Watch/Watch');
    await watch.ask({ create_request: { key } });
    expect(store.contents().watches).toBe(1);
    watch.stream.cancel();
    await expect.poll(() => store.contents().watches).toBe(0);
  });

  it('ends all streams gracefully when it closes', async () => {
    const { server, client, post } = await serve();
    const [watch, renewals, silent] = ['Watch/Watch', 'Lease/LeaseKeepAlive', 'Watch/Watch'].map((name) =>
      client.open(name),
    );
    await Promise.all([watch!.ask({ create_request: { key } }), renewals!.ask({ ID: 1 })]);
    const json = await post('watch', { create_request: { key } });
    await server.close();
    for (const { next } of [watch!, renewals!, silent!]) expect(await next()).toBe('14 etcdserver: server stopped');
    expect(await json.text()).toContain('"created":true');
  });
});

describe('a member that is cut off', () => {
  it('fails only the calls and streams that set the `hasleader` metadata', async () => {
    const [network, ids] = [new MemoryNetwork({ clock: systemClock }), ['a', 'b', 'c']];
    const common = {
      members: { a: null, b: null, c: null },
      electionTimeoutMs: 300,
      heartbeatIntervalMs: 50,
      onError() {},
    };
    const members = await Promise.all(
      ids.map((id) => openStoreReplica({ ...common, transport: network.transport(id), journal: new MemoryJournal() })),
    );
    onTestFinished(async () => void (await Promise.all(members.map((member) => member.close()))));
    await members[1]!.put('a', '1');
    const [{ client }, hasleader] = [await serve({}, members[0]), { hasleader: 'true' }];
    const [strict, patient] = [client.open('Watch/Watch', hasleader), client.open('Watch/Watch')];
    for (const watch of [strict, patient]) await watch.ask({ create_request: { key } });
    for (const other of ['b', 'c']) network.disconnect('a', other);

    expect(await strict.next()).toBe('14 etcdserver: no leader');
    const read = { key, serializable: true };
    expect(await client.ask('KV/Range', read, hasleader)).toBe('14 etcdserver: no leader');
    expect(await client.ask('KV/Range', read)).toMatchObject({ count: '1' });
    expect(await client.ask('Maintenance/Status')).toMatchObject({ leader: '0', errors: ['etcdserver: no leader'] });
    const renewal = client.open('Lease/LeaseKeepAlive').ask({ ID: 1 });
    const left = client.ask('Lease/LeaseTimeToLive', { ID: 1 });
    await client.call('KV/Range', read); // both lease requests have arrived by now
    for (const other of ['b', 'c']) network.connect('a', other);
    expect([await renewal, await left]).toMatchObject([{ TTL: '0' }, { TTL: '-1' }]);
    await members[1]!.put('a', '2');
    expect(await patient.next()).toMatchObject({ events: [{ kv: { value: base64('2') } }] });
  });
});

describe("the etcd server's access control", () => {
  it('requires the token for unary calls, streams and JSON requests', async () => {
    const { client, post } = await serve({ token });
    const [missing, wrong] = ['3 etcdserver: user name is empty', '16 etcdserver: invalid auth token'];
    for (const name of ['KV/Range', 'Maintenance/Status', 'Lease/LeaseLeases']) {
      expect(await client.ask(name, { key })).toBe(missing);
      expect(await client.ask(name, { key }, { token })).toHaveProperty('header');
      expect(await client.ask(name, { key }, { token: `${token}x` })).toBe(wrong);
    }
    expect(await client.ask('KV/Range', { key }, { authorization: `Bearer ${token}` })).toHaveProperty('header');
    for (const name of ['Watch/Watch', 'Lease/LeaseKeepAlive']) expect(await client.open(name).ask({})).toBe(missing);
    const answers = [await post('kv/range', { key }), await post('kv/range', { key }, { authorization: token })];
    expect(answers.map(({ status }) => status)).toEqual([401, 200]);
  });

  it('allows `MemberList` without a token, but not with a wrong token', async () => {
    const { client } = await serve({ token });
    expect(await client.ask('Cluster/MemberList')).toMatchObject({ members: [{ name: 'a', peerURLs: [] }] });
    expect(await client.ask('Cluster/MemberList', {}, { token: `${token}x` })).toMatch(/^16 /);
  });

  it('accepts only the token as a login password', async () => {
    const { client } = await serve({ token });
    expect(await client.ask('Auth/Authenticate', { name: 'any', password: token })).toMatchObject({ token });
    for (const password of ['', `${token}x`]) {
      const refusal = '3 etcdserver: authentication failed, invalid user ID or password';
      expect(await client.ask('Auth/Authenticate', { name: 'any', password })).toBe(refusal);
    }
  });

  it.each([
    ['auth/authenticate', { name: 'any', password: token }, 200, { token }],
    ['auth/authenticate', { password: `${token}x` }, 400, { code: 3 }],
    ['auth/authenticate', { password: token, name: 'n'.repeat(16_384) }, 400, { code: 3 }],
    ['cluster/member/list', {}, 200, { members: [{ name: 'a', clientURLs: ['https://a.example:2379'] }] }],
    ['maintenance/status', {}, 401, { code: 16 }],
  ])(
    'returns the expected status for a JSON request to %s without a token (%#)',
    async (path, body, status, expected) => {
      const { post } = await serve({ token, advertiseUrl: 'https://a.example:2379' });
      const answer = await post(path, body);
      expect([answer.status, await answer.json()]).toMatchObject([status, expected]);
    },
  );

  it('responds to a login with "authentication is not enabled" if no token is configured', async () => {
    const { client, post } = await serve();
    const error = 'etcdserver: authentication is not enabled';
    expect(await client.ask('Auth/Authenticate')).toBe(`9 ${error}`);
    expect(await (await post('auth/authenticate', {})).json()).toMatchObject({ code: 9, error });
  });

  it('rejects an `advertiseUrl` without a scheme', async () => {
    await expect(openEtcdServer(store, { listen, advertiseUrl: 'a:2379' })).rejects.toThrow(/advertiseUrl/);
  });

  it('accepts only the hostnames in `hosts`, over gRPC and JSON', async () => {
    const { server, connect } = await serve({ hosts: ['store.example'] });
    const byJson = async (host: string): Promise<number | undefined> => {
      const target = { ...listen, port: server.port, path: '/version', headers: { host }, agent: false };
      return ((await once(request(target).end(), 'response')) as [IncomingMessage])[0].resume().statusCode;
    };
    const byGrpc = (host: string) => connect({ 'grpc.default_authority': host }).ask('KV/Range', { key });
    expect([await byJson('store.example'), await byJson('other.example')]).toEqual([200, 403]);
    expect(await byGrpc('store.example')).toHaveProperty('header');
    expect(await byGrpc('other.example')).toMatch(/^7 the gateway refuses requests for the host other.example/);
  });

  it('rejects gRPC calls that have an `Origin` header', async () => {
    const { client } = await serve();
    expect(await client.ask('KV/Put', { key }, { origin: 'https://other.example' })).toMatch(/^7 web pages/);
  });

  it('requires a client certificate when `tls.ca` is set', async () => {
    const authority = await Authority.create('store');
    const { cert, key: secret, ca } = await authority.issue('localhost');
    const { connect } = await serve({ tls: { cert, key: secret, ca } });
    const ask = (...own: string[]) => {
      const secure = credentials.createSsl(...[ca, ...own].map((pem) => Buffer.from(pem)));
      return connect({ 'grpc.ssl_target_name_override': 'localhost' }, secure).ask('Cluster/MemberList');
    };
    expect(await ask(secret, cert)).toMatchObject({ members: [{ clientURLs: [expect.stringMatching(/^https:/)] }] });
    expect(await ask()).toMatch(/^14 /);
  });

  it.each(['0.0.0.0', '::', '127.example'])('refuses to listen on %s without `token` or `tls.ca`', async (host) => {
    await expect(openEtcdServer(store, { listen: { host, port: 0 } })).rejects.toThrow(/unless token or tls.ca/);
  });
});
