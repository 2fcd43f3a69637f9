import { describe, expect, it } from 'vitest';
import { checkRequest, hasBrokenBody, readRequest } from '../../../src/traffic/http/request.ts';

const ORIGIN = 'http://shop.test';
const read = (input: string | URL | Request, init?: RequestInit) => readRequest(input, init, ORIGIN, true);
const post = () => new Request(ORIGIN, { method: 'POST', body: 'order', headers: { user: 'ann' } });

describe('a Request passed with init options', () => {
  it('keeps its signal', () => {
    const request = post();
    expect(read(request, { headers: {} }).signal).toBe(request.signal);
  });

  it('keeps its method and headers, and is marked as not retryable if it has a body', () => {
    const request = read(post(), { redirect: 'manual' });
    expect(request).toMatchObject({ method: 'POST', canRepeat: false });
    expect((request.headers as Headers).get('user')).toBe('ann');
  });

  it('has its method, body, headers and signal overridden by the options', () => {
    const { signal } = new AbortController();
    const request = read(post(), { method: 'put', body: 'text', headers: { user: 'bob' }, signal });
    expect(request).toMatchObject({ method: 'PUT', canRepeat: true });
    expect(request.signal).toBe(signal);
    expect((request.headers as Headers).get('user')).toBe('bob');
  });

  it('passes checkRequest() with a body that its method allows', () => {
    expect(() => checkRequest(ORIGIN, read(post(), { body: 'text' }), new Error('reset'))).not.toThrow();
  });
});

it('an absolute request URL is reduced to its path and query', () => {
  expect([ORIGIN, `${ORIGIN}?a=1`, new URL('/b?a=1', ORIGIN)].map((url) => read(url).url)).toEqual([
    '/',
    '/?a=1',
    '/b?a=1',
  ]);
});

it("hasBrokenBody() is true only if the body's own error caused the failure", () => {
  const errored = new Error('the upload broke');
  const request = read('/', { body: Object.assign(new Blob([]), { errored }) });
  expect(hasBrokenBody(request, new TypeError('fetch failed', { cause: errored }))).toBe(true);
  expect(hasBrokenBody(request, new TypeError('fetch failed'))).toBe(false);
});

it('a request URL with a different origin is rejected, even if the origins are equally long', () => {
  expect(() => read('http://bank.test/a')).toThrow(`a URL that begins with ${ORIGIN}/`);
});

it('a GET with a null body passes checkRequest()', () => {
  expect(() => checkRequest(ORIGIN, read('/', { body: null }), new Error('reset'))).not.toThrow();
});

it('`readRequest` copies headers given as pairs or as a Headers object', () => {
  const pair: [string, string] = ['user', 'ann'];
  const object = new Headers([pair]);
  const requests = [[pair], object].map((headers) => readRequest('/', { headers }, undefined, false));
  pair[1] = 'bob';
  object.set('user', 'bob');
  expect(requests.map(({ init }) => new Headers(init!.headers).get('user'))).toEqual(['ann', 'ann']);
});

it('`readRequest` copies a body given as an ArrayBuffer or a DataView', async () => {
  const bytes = Uint8Array.of(97, 98, 99);
  const requests = [bytes.buffer, new DataView(bytes.buffer, 1)].map((body) =>
    readRequest('/', { body }, undefined, false),
  );
  bytes.fill(0);
  expect(await Promise.all(requests.map(({ init }) => new Response(init!.body).text()))).toEqual(['abc', 'bc']);
});

it('`readRequest` keeps repeated form fields', () => {
  const body = new FormData();
  for (const tag of 'ab') body.append('tag', tag);
  expect((readRequest('/', { body }, undefined, false).init!.body as FormData).getAll('tag')).toEqual(['a', 'b']);
});
