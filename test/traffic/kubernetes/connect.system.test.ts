import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectKubernetes, type KubernetesOptions } from '../../../src/entries/kubernetes.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import type { ApiCall } from '../../../src/traffic/kubernetes/calls.ts';
import { Authority } from '../../transport/certificates.ts';

const issue = async (name: string, root?: Authority) => {
  const authority = await (root?.intermediate(name) ?? Authority.create(name));
  const { ca, cert, key } = await authority.issue('api', { names: [{ type: 'ip', value: '127.0.0.1' }] });
  return { ca, cert, key };
};
const [first, second] = [await issue('first'), await issue('second')];
const call: ApiCall = { verb: 'list', resource: { group: 'g', version: 'v1', plural: 'things' }, namespace: 'shop' };

// If the tests themselves run in a pod, they must not find its cluster.
beforeEach(() => void vi.stubEnv('KUBERNETES_SERVICE_HOST', '').stubEnv('KUBERNETES_SERVICE_PORT', ''));
afterEach(() => void vi.unstubAllEnvs());

/**
 * Starts a server that echoes each request's token and path, and sets up a pod's environment and files to point to it.
 */
async function setUpPod() {
  const seen: string[] = [];
  const echo = ({ headers, url }: IncomingMessage, response: ServerResponse): void => {
    const token = headers.authorization!.replace('Bearer ', '');
    seen.push(token);
    response.writeHead(token.startsWith('expired') ? 401 : 200).end(JSON.stringify({ token, url, message: token }));
  };
  const server = createServer(first, echo).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  vi.stubEnv('KUBERNETES_SERVICE_HOST', '127.0.0.1').stubEnv('KUBERNETES_SERVICE_PORT', String(port));
  const folder = mkdtempSync(join(tmpdir(), 'quorate-pod-'));
  onTestFinished(() => {
    server.close().closeAllConnections();
    rmSync(folder, { recursive: true });
  });
  const write = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  write('token', 'token-one\n');
  write('ca.crt', first.ca);
  write('namespace', 'shop');
  const clock = new VirtualClock();
  async function connect(options: KubernetesOptions = { serviceAccountFolder: folder }) {
    const client = await connectKubernetes({ clock, ...options });
    onTestFinished(() => client.close());
    return { client, tokenSent: async () => (await client.request(call))['token'] };
  }
  const answerBy = (listener: typeof echo): void => void server.removeAllListeners('request').on('request', listener);
  return { server, url: `https://127.0.0.1:${port}`, seen, folder, write, clock, connect, answerBy };
}

describe('a client in a pod', () => {
  it('reads the address, namespace, CA and token from the pod', async () => {
    const { url, connect } = await setUpPod();
    const { client, tokenSent } = await connect();
    expect([client.url, client.namespace, await tokenSent()]).toEqual([url, 'shop', 'token-one']);
  });

  it('puts an IPv6 address in brackets', async () => {
    const { connect } = await setUpPod();
    vi.stubEnv('KUBERNETES_SERVICE_HOST', '::1').stubEnv('KUBERNETES_SERVICE_PORT', '6443');
    expect((await connect()).client.url).toBe('https://[::1]:6443');
  });

  it('reads the token again when its copy is a minute old', async () => {
    const { connect, write, clock } = await setUpPod();
    const { tokenSent } = await connect();
    write('token', 'token-two');
    clock.advance(59_999);
    expect(await tokenSent()).toBe('token-one');
    clock.advance(1);
    expect(await tokenSent()).toBe('token-two');
  });

  it('reads the token again at once after a 401', async () => {
    const { connect, write, seen } = await setUpPod();
    write('token', 'expired-token');
    const { tokenSent } = await connect();
    write('token', 'token-two');
    await tokenSent();
    await tokenSent();
    expect(seen).toEqual(['expired-token', 'token-two', 'token-two']);
  });

  it('reports an expired token without revealing it', async () => {
    const { connect, write } = await setUpPod();
    write('token', 'expired-token');
    const { client, tokenSent } = await connect();
    const error: unknown = await tokenSent().catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'unauthorized', message: expect.stringContaining('has not expired') });
    expect(inspect([error, client], { depth: 10, showHidden: true })).not.toContain('expired-token');
  });

  it('sends nothing to a server with an unknown CA until ca.crt includes that CA', async () => {
    const { connect, write, server, seen, clock } = await setUpPod();
    const { tokenSent } = await connect();
    server.setSecureContext(second);
    await expect(tokenSent()).rejects.toMatchObject({ code: 'unreachable', outcome: 'failed' });
    expect(seen).toEqual([]);
    write('ca.crt', first.ca + '\n' + second.ca);
    clock.advance(60_000);
    expect(await tokenSent()).toBe('token-one');
  });

  it('trusts an intermediate CA without its root, but not a sibling intermediate', async () => {
    const root = await Authority.create('company');
    const [own, other] = [await issue('own', root), await issue('other', root)];
    const { connect, write, server } = await setUpPod();
    write('ca.crt', own.ca);
    const { tokenSent } = await connect();
    server.setSecureContext({ key: other.key, cert: [other.cert, other.ca, root.pem].join('\n') });
    await expect(tokenSent()).rejects.toMatchObject({ code: 'unreachable' });
    server.setSecureContext(own);
    expect(await tokenSent()).toBe('token-one');
  });

  it.each(['token', 'ca.crt'])('keeps its cached %s and reports an error while the file is empty', async (name) => {
    const { connect, write, folder, clock } = await setUpPod();
    const onError = vi.fn();
    const { tokenSent } = await connect({ serviceAccountFolder: folder, onError });
    write(name, '');
    clock.advance(60_000);
    expect(await tokenSent()).toBe('token-one');
    expect(onError.mock.calls).toMatchObject([[{ message: expect.stringContaining(join(folder, name)) }]]);
  });

  it.each(['token', 'ca.crt', 'namespace'])('fails to connect if the file %s is missing', async (name) => {
    const { connect, folder } = await setUpPod();
    rmSync(join(folder, name));
    await expect(connect()).rejects.toThrow(new RegExp(`cannot read .*${name}: .*automountServiceAccountToken`));
  });
});

describe('a client with explicit credentials', () => {
  it('keeps the path prefix of `url`, and uses the namespace `default`', async () => {
    const { connect, url } = await setUpPod();
    const { client } = await connect({ url: `${url}/clusters/a/`, token: 'by-hand', ca: Buffer.from(first.ca) });
    expect(await client.request(call)).toMatchObject({
      token: 'by-hand',
      url: '/clusters/a/apis/g/v1/namespaces/shop/things',
    });
    expect(client.namespace).toBe('default');
  });

  it('calls the `token` function before each request and after a 401', async () => {
    const { connect, url, seen } = await setUpPod();
    const tokens = ['one', 'expired', 'two'];
    const { tokenSent } = await connect({ url, ca: first.ca, token: async () => tokens.shift()! });
    await tokenSent();
    await tokenSent();
    expect(seen).toEqual(['one', 'expired', 'two']);
  });

  it('reports the outcome `failed` if the `token` function throws', async () => {
    const { connect, url } = await setUpPod();
    const { tokenSent } = await connect({ url, ca: first.ca, token: () => Promise.reject(new Error('no login')) });
    await expect(tokenSent()).rejects.toMatchObject({
      outcome: 'failed',
      message: expect.stringContaining('no login'),
    });
  });

  it.each<[string, KubernetesOptions]>([
    ['url', {}],
    ['url', { url: 'http://api.invalid', token: 'swordfish' }],
    ['url', { url: 'https://me:swordfish@api.invalid', token: 'a' }],
    ['token', { url: 'https://api.invalid' }],
    ['token', { url: 'https://api.invalid', token: 'swordfish\r\nx: y' }],
    ['ca', { url: 'https://api.invalid', token: 'a', ca: '/etc/swordfish.crt' }],
    ['namespace', { url: 'https://api.invalid', token: 'a', namespace: 'a/b' }],
    ['timeoutMs', { url: 'https://api.invalid', token: 'a', timeoutMs: 0 }],
  ])('rejects the invalid `%s` in %j without revealing secrets', async (option, options) => {
    const error: unknown = await connectKubernetes(options).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'invalid-option', option });
    expect(inspect(error)).not.toContain('swordfish');
  });
});

describe('an API server connection', () => {
  it('is reused for later requests', async () => {
    const { connect, server } = await setUpPod();
    const { tokenSent } = await connect();
    const connected = vi.fn();
    server.on('secureConnection', connected);
    for (let n = 0; n < 3; n++) await tokenSent();
    expect(connected).toHaveBeenCalledOnce();
  });

  it('is closed when a request times out', async () => {
    const { connect, server, answerBy, clock } = await setUpPod();
    answerBy((_, response) => void response.write('{'));
    const ended = (await connect()).tokenSent().catch((error: unknown) => error);
    const [, response] = (await once(server, 'request')) as [unknown, ServerResponse];
    clock.advance(10_000);
    await once(response, 'close');
    expect(await ended).toMatchObject({ code: 'timeout', outcome: 'unknown' });
  });

  it.each([
    ['before the response', (response: ServerResponse) => response.destroy()],
    ['during the response', (response: ServerResponse) => response.write('{}', () => response.destroy())],
  ])('leaves the outcome unknown if it breaks %s', async (_, cut) => {
    const { connect, answerBy } = await setUpPod();
    answerBy((_, response) => void cut(response));
    await expect((await connect()).tokenSent()).rejects.toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
  });

  it('follows no redirect', async () => {
    const { connect, answerBy, url } = await setUpPod();
    answerBy((_, response) => void response.writeHead(307, { location: `${url}/elsewhere` }).end());
    await expect((await connect()).tokenSent()).rejects.toMatchObject({ status: 307 });
  });

  it('exposes Retry-After as `retryAfterMs`', async () => {
    const { connect, answerBy } = await setUpPod();
    answerBy((_, response) => void response.writeHead(429, { 'retry-after': '2' }).end());
    await expect((await connect()).tokenSent()).rejects.toMatchObject({ code: 'rate-limited', retryAfterMs: 2000 });
  });
});

it('the Kubernetes client sends a request body as JSON', async () => {
  const { connect, answerBy } = await setUpPod();
  answerBy((request, response) => {
    void text(request).then((body) => response.end(JSON.stringify({ body, type: request.headers['content-type'] })));
  });
  const { client } = await connect();
  expect(await client.request({ ...call, verb: 'create', body: { a: 1 } })).toEqual({
    body: '{"a":1}',
    type: 'application/json',
  });
});

it('the Kubernetes client rejects a response above `maxAnswerBytes` with `too-large`', async () => {
  const { connect, folder } = await setUpPod();
  const { tokenSent } = await connect({ serviceAccountFolder: folder, maxAnswerBytes: 10 });
  await expect(tokenSent()).rejects.toMatchObject({ code: 'too-large' });
});

it('the Kubernetes client sends no token to a server with a private CA when `ca` is not set', async () => {
  const { connect, url, seen } = await setUpPod();
  const { tokenSent } = await connect({ url, token: 'by-hand' });
  await expect(tokenSent()).rejects.toMatchObject({ code: 'unreachable' });
  expect(seen).toEqual([]);
});
