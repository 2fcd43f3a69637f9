import { expect, it, vi } from 'vitest';
import { inspect, type Part } from '../../../src/entries/inspect.js';
import { MAX_BODY_BYTES } from '../../../src/tools/inspect/handler.js';
import { VirtualTime } from '../../support/virtual-time.js';
import { ask, bearer, command, TOKEN } from './ask.js';

const part: Part = { status: () => ({ count: 1 }) };

/** A part with a command that counts its runs. */
function counting(): Part & { readonly run: ReturnType<typeof vi.fn> } {
  const run = vi.fn();
  return { ...part, run, commands: { reset: { description: 'Sets the count to 0.', run } } };
}

it('refuses requests that a page of another site makes by a name of its own, which have no Origin', async () => {
  const inspection = inspect({ part });
  const headers = { host: 'localhost.a.example' };
  for (const path of ['/', '/status', '/cluster', '/events', '/metrics', '/page.js']) {
    const { status, json } = await ask(inspection, path, { headers });
    expect([path, status, json.error.code]).toEqual([path, 403, 'wrong-host']);
  }
});

it('answers requests for the names that a proxy passes on, once they are an option', async () => {
  const headers = { host: 'ops.example.com' };
  expect((await ask(inspect({ part }, { hosts: ['ops.example.com'] }), '/status', { headers })).status).toBe(200);
});

it('tells those who ask by another name whether it is ready, and not why', async () => {
  const checks = { ready: () => Promise.reject(new Error('no route to 10.0.0.3')) };
  const inspection = inspect({ part: { ...part, checks } });
  const headers = { host: 'pod-7.example', accept: 'application/json' };
  expect(await ask(inspection, '/readyz', { headers })).toMatchObject({ status: 503, text: 'failed\n' });
  expect((await ask(inspection, '/readyz')).text).toBe('part: no route to 10.0.0.3\n');
});

it('lets everybody read who reaches it, and nobody command, where there is no token', async () => {
  const counter = counting();
  const inspection = inspect({ counter });
  expect((await ask(inspection, '/status')).json.parts.counter).toEqual({ kind: 'other', status: { count: 1 } });
  expect(await command(inspection, 'counter/reset')).toMatchObject({
    status: 403,
    json: { error: { code: 'read-only' } },
  });
  expect(counter.run).not.toHaveBeenCalled();
});

it('wants the token for everything but probes, metrics and the files of the page', async () => {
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
  'refuses the token %j, and does not repeat it',
  (token) => {
    const open = (): unknown => inspect({ part }, { token: token as string });
    expect(open).toThrow(/^token is "too short or malformed"; it must be at least 16/);
  },
);

it('takes commands only as JSON by POST, and from no page of another site', async () => {
  const counter = counting();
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

it('reads no more of a body than it may have', async () => {
  const counter = counting();
  const inspection = inspect({ counter }, { token: TOKEN });
  const filled = (bytes: number): object => ({ a: 'x'.repeat(bytes - '{"a":""}'.length) });
  expect((await command(inspection, 'counter/reset', filled(MAX_BODY_BYTES))).json.error.code).toBe('invalid-option');
  expect(await command(inspection, 'counter/reset', filled(MAX_BODY_BYTES + 1))).toMatchObject({ status: 413 });
});

it('has a page without scripts or styles within it, whose addresses are relative, under a strict policy', async () => {
  const inspection = inspect({ part }, { path: '/tools/cluster' });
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

it('leads from its path without a slash to the one with it, so that relative addresses work', async () => {
  const inspection = inspect({ part }, { path: '/tools/cluster' });
  const response = await inspection(new Request('http://localhost/tools/cluster'));
  expect([response.status, response.headers.get('location')]).toEqual([308, 'cluster/']);
  expect((await ask(inspection, '/status')).status).toBe(404);
});

it('answers HEAD as GET, without a body', async () => {
  expect(await ask(inspect({ part }), '/status', { method: 'HEAD' })).toMatchObject({ status: 200, text: '' });
});

it('a token that is too short is refused also beside a good one', () => {
  expect(() => inspect({ part }, { token: { ann: TOKEN, bob: 'short' } })).toThrow('at least 16');
});

it('runs nothing for a path with more behind the command', async () => {
  const counter = counting();
  await using inspection = inspect({ counter }, { token: TOKEN });
  expect((await command(inspection, 'counter/reset/more')).json).toMatchObject({ outcome: 'failed' });
  expect(counter.run).not.toHaveBeenCalled();
});

it.each(['/other/part', '/status/part/more', '/status/%', '/commands/part'])('has nothing at %s', async (path) => {
  expect((await ask(inspect({ part }), path)).status).toBe(404);
});

it('refuses a command without a content type', async () => {
  await using inspection = inspect({ counter: counting() }, { token: TOKEN });
  expect((await ask(inspection, '/commands/counter/reset', { method: 'POST', headers: bearer })).status).toBe(415);
});

it('shows the other parts when the status of one hangs', async () => {
  const time = new VirtualTime();
  const stuck = { kind: 'log', status: () => new Promise(() => {}) };
  await using inspection = inspect({ stuck, part }, { clock: time.clock });
  expect((await time.settled(ask(inspection, '/overview'))).json).toMatchObject({
    clusters: [],
    status: { parts: { stuck: { kind: 'log', error: { code: 'timeout' } }, part: { status: { count: 1 } } } },
  });
});
