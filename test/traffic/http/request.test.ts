import { describe, expect, it } from 'vitest';
import { checkRequest, hasBrokenBody, readRequest } from '../../../src/traffic/http/request.js';

const ORIGIN = 'http://shop.test';
const read = (input: string | URL | Request, init?: RequestInit) => readRequest(input, init, ORIGIN, true);
const post = () => new Request(ORIGIN, { method: 'POST', body: 'order', headers: { user: 'ann' } });

describe('a Request that comes with options', () => {
  it('keeps its signal', () => {
    const request = post();
    expect(read(request, { headers: {} }).signal).toBe(request.signal);
  });

  it('keeps its method, its headers, and a body that cannot be sent twice', () => {
    const request = read(post(), { redirect: 'manual' });
    expect(request).toMatchObject({ method: 'POST', canRepeat: false });
    expect((request.headers as Headers).get('user')).toBe('ann');
  });

  it('takes what the options replace', () => {
    const { signal } = new AbortController();
    const request = read(post(), { method: 'put', body: 'text', headers: { user: 'bob' }, signal });
    expect(request).toMatchObject({ method: 'PUT', canRepeat: true });
    expect(request.signal).toBe(signal);
    expect((request.headers as Headers).get('user')).toBe('bob');
  });

  it('is not blamed for a body that its method allows', () => {
    expect(() => checkRequest(ORIGIN, read(post(), { body: 'text' }), new Error('reset'))).not.toThrow();
  });
});

it('a full URL keeps its query', () => {
  expect([ORIGIN, `${ORIGIN}?a=1`, new URL('/b?a=1', ORIGIN)].map((url) => read(url).url)).toEqual([
    '/',
    '/?a=1',
    '/b?a=1',
  ]);
});

it('a body is blamed only for its own error', () => {
  const errored = new Error('the upload broke');
  const request = read('/', { body: Object.assign(new Blob([]), { errored }) });
  expect(hasBrokenBody(request, new TypeError('fetch failed', { cause: errored }))).toBe(true);
  expect(hasBrokenBody(request, new TypeError('fetch failed'))).toBe(false);
});

it('a URL of another origin of the same length is refused', () => {
  expect(() => read('http://bank.test/a')).toThrow(`a URL that begins with ${ORIGIN}/`);
});

it('a GET is not blamed for a body of null', () => {
  expect(() => checkRequest(ORIGIN, read('/', { body: null }), new Error('reset'))).not.toThrow();
});
