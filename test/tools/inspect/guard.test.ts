import { expect, it, vi } from 'vitest';
import { inspect, type Part } from '../../../src/entries/inspect.ts';
import { MAX_BODY_BYTES } from '../../../src/tools/inspect/handler.ts';
import { VirtualTime } from '../../support/virtual-time.ts';
import { ask, bearer, command, TOKEN } from './ask.ts';

const part: Part = { status: () => ({ count: 1 }) };

/** A part with a command that counts its runs. */
function countingPart(): Part & { readonly run: ReturnType<typeof vi.fn> } {
  const run = vi.fn();
  return { ...part, run, commands: { reset: { description: 'Sets the count to 0.', run } } };
}

it('rejects an unknown Host header, to prevent DNS rebinding', async () => {
  const inspection = inspect({ part }, { token: false });
  const headers = { host: 'localhost.a.example' };
  for (const path of ['/', '/status', '/cluster', '/events', '/metrics', '/page.js']) {
    const { status, json } = await ask(inspection, path, { headers });
    expect([path, status, json.error.code]).toEqual([path, 403, 'wrong-host']);
  }
});

it('accepts a Host header that is listed in `hosts`', async () => {
  const headers = { host: 'ops.example.com' };
  expect(
    (await ask(inspect({ part }, { token: false, hosts: ['ops.example.com'] }), '/status', { headers })).status,
  ).toBe(200);
});

it('answers /readyz for an unknown host but hides the failure reason', async () => {
  const checks = { ready: () => Promise.reject(new Error('no route to 10.0.0.3')) };
  const inspection = inspect({ part: { ...part, checks } }, { token: false });
  const headers = { host: 'pod-7.example', accept: 'application/json' };
  expect(await ask(inspection, '/readyz', { headers })).toMatchObject({ status: 503, text: 'failed\n' });
  expect((await ask(inspection, '/readyz')).text).toBe('part: no route to 10.0.0.3\n');
});

it('without the option `token`, `inspect` serves only probes and metrics', async () => {
  const metrics = { render: () => ({ contentType: 'text/plain', body: '' }) };
  await using inspection = inspect({ part }, { metrics, payloads: 'dead' });
  for (const path of ['/livez', '/readyz', '/startupz', '/metrics'])
    expect((await ask(inspection, path)).status, path).toBe(200);
  const paths = ['', 'page.js', 'status', 'status/part', 'overview', 'cluster', 'events', 'views/part/find?id=a'];
  for (const path of [...paths, 'members/a/status'])
    expect(await ask(inspection, `/${path}`), path).toMatchObject({
      status: 404,
      json: { error: { message: expect.stringContaining('set the option token') } },
    });
});

it('tells a refused token from a missing one', async () => {
  await using inspection = inspect({ part }, { token: TOKEN });
  expect((await ask(inspection, '/status')).json.error.message).toMatch(/^the request has no token/);
  const headers = { authorization: 'Bearer another-token-than-that' };
  expect((await ask(inspection, '/status', { headers })).json.error.message).toMatch(/^the token was refused/);
});

it('with `token: false`, `inspect` serves /status to anyone and rejects all commands', async () => {
  const counter = countingPart();
  const inspection = inspect({ counter }, { token: false });
  expect((await ask(inspection, '/status')).json.parts.counter).toEqual({ kind: 'other', status: { count: 1 } });
  expect(await command(inspection, 'counter/reset')).toMatchObject({
    status: 403,
    json: { error: { code: 'read-only' } },
  });
  expect(counter.run).not.toHaveBeenCalled();
});

it('requires the token for everything except probes, metrics and static files', async () => {
  const metrics = { render: () => ({ contentType: 'text/plain', body: 'x 1\n' }) };
  const inspection = inspect({ part }, { token: TOKEN, metrics });
  const statusOf = async (path: string, headers = {}): Promise<number> =>
    (await ask(inspection, path, { headers })).status;
  for (const path of ['/livez', '/readyz', '/startupz', '/metrics', '/', '/page.js', '/style.css']) {
    expect([path, await statusOf(path)]).toEqual([path, 200]);
  }
  for (const path of ['/status', '/status/part', '/cluster', '/events', '/members/a/status', '/nothing']) {
    const wrong = { authorization: `Bearer ${TOKEN}x` };
    expect([path, await statusOf(path), await statusOf(path, wrong)]).toEqual([path, 401, 401]);
  }
  expect(await statusOf('/status', bearer)).toBe(200);
});

it.each(['short', 'with a space in it', '', 7, {}, { ann: 'short' }])(
  'rejects the token %j without echoing it',
  (token) => {
    const open = (): unknown => inspect({ part }, { token: token as string });
    expect(open).toThrow(/^token is "too short or malformed"; it must be at least 16/);
  },
);

it('accepts commands only as same-origin JSON POST requests', async () => {
  const counter = countingPart();
  const inspection = inspect({ counter }, { token: TOKEN });
  const post = (headers: object): RequestInit => ({ method: 'POST', body: '{}', headers: { ...bearer, ...headers } });
  const path = '/commands/counter/reset';
  const json = { 'content-type': 'application/json' };
  expect((await ask(inspection, path, { headers: bearer })).status).toBe(405);
  expect((await ask(inspection, path, { ...post(json), method: 'PUT' })).status).toBe(405);
  expect((await ask(inspection, path, post({ 'content-type': 'text/plain' }))).status).toBe(415);
  for (const site of ['cross-site', 'same-site']) {
    expect((await ask(inspection, path, post({ ...json, 'sec-fetch-site': site }))).status).toBe(403);
  }
  expect(counter.run).not.toHaveBeenCalled();
  expect((await ask(inspection, path, post({ ...json, 'sec-fetch-site': 'same-origin' }))).status).toBe(200);
  expect(counter.run).toHaveBeenCalledOnce();
});

it('returns 413 for a body larger than MAX_BODY_BYTES', async () => {
  const counter = countingPart();
  const inspection = inspect({ counter }, { token: TOKEN });
  const filled = (bytes: number): object => ({ a: 'x'.repeat(bytes - '{"a":""}'.length) });
  expect((await command(inspection, 'counter/reset', filled(MAX_BODY_BYTES))).json.error.code).toBe('invalid-option');
  expect(await command(inspection, 'counter/reset', filled(MAX_BODY_BYTES + 1))).toMatchObject({ status: 413 });
});

it('serves the page with a strict CSP, relative URLs and no inline scripts or styles', async () => {
  const inspection = inspect({ part }, { token: false, path: '/tools/cluster' });
  const response = await inspection(new Request('http://localhost/tools/cluster/'));
  const html = await response.text();
  expect(response.headers.get('content-security-policy')).toBe(
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src 'self' data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  );
  expect(html).not.toMatch(/<style|style=|<script(?![^>]* src=)|\son\w+=/);
  const links = Array.from(html.matchAll(/(?:src|href)="([^"]*)"/g), ([, link]) => link!);
  expect(links.length).toBeGreaterThan(1);
  for (const link of links.filter((link) => !link.startsWith('data:'))) {
    expect(link).toMatch(/^[\w-]+\.\w+$/);
    expect((await ask(inspection, `/tools/cluster/${link}`)).status).toBe(200);
  }
});

it('redirects to the path with a trailing slash, so that relative URLs work', async () => {
  const inspection = inspect({ part }, { token: false, path: '/tools/cluster' });
  const response = await inspection(new Request('http://localhost/tools/cluster'));
  expect([response.status, response.headers.get('location')]).toEqual([308, 'cluster/']);
  expect((await ask(inspection, '/status')).status).toBe(404);
});

it('answers HEAD as GET, without a body', async () => {
  expect(await ask(inspect({ part }, { token: false }), '/status', { method: 'HEAD' })).toMatchObject({
    status: 200,
    text: '',
  });
});

it('rejects a short token even if another token is valid', () => {
  expect(() => inspect({ part }, { token: { ann: TOKEN, bob: 'short' } })).toThrow('at least 16');
});

it('does not run a command when its path has extra segments', async () => {
  const counter = countingPart();
  await using inspection = inspect({ counter }, { token: TOKEN });
  expect((await command(inspection, 'counter/reset/more')).json).toMatchObject({ outcome: 'failed' });
  expect(counter.run).not.toHaveBeenCalled();
});

it.each(['/other/part', '/status/part/more', '/status/%', '/commands/part'])('returns 404 for %s', async (path) => {
  expect((await ask(inspect({ part }, { token: false }), path)).status).toBe(404);
});

it('refuses a command without a content type', async () => {
  await using inspection = inspect({ counter: countingPart() }, { token: TOKEN });
  expect((await ask(inspection, '/commands/counter/reset', { method: 'POST', headers: bearer })).status).toBe(415);
});

it('/overview reports a timeout for a part whose `status()` hangs, and still shows other parts', async () => {
  const time = new VirtualTime();
  const stuck = { kind: 'log', status: () => new Promise(() => {}) };
  await using inspection = inspect({ stuck, part }, { token: false, clock: time.clock });
  expect((await time.settled(ask(inspection, '/overview'))).json).toMatchObject({
    clusters: [],
    status: { parts: { stuck: { kind: 'log', error: { code: 'timeout' } }, part: { status: { count: 1 } } } },
  });
});
