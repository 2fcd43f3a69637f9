import type { IncomingMessage } from 'node:http';
import { describe, expect, it, vi } from 'vitest';
import {
  parseResponseHead,
  awaitsContinue,
  withSetCookies,
  writeInformation,
} from '../../../src/traffic/http/node/response-head.ts';
import { parseHeaderOption, trailersOf } from '../../../src/traffic/http/node/fields.ts';
import { requestHead } from '../../../src/traffic/http/node/request.ts';

const head = (rawHeaders: string[], statusCode = 200) =>
  parseResponseHead({ statusCode, rawHeaders } as IncomingMessage);

describe('a proxied response head', () => {
  it('drops the headers named in any Connection header', () => {
    const raw = ['Connection', 'A, b', 'Connection', 'c', 'a', '1', 'B', '2', 'c', '3', 'd', 'a'];
    expect(head(raw).fields).toEqual(['d', 'a']);
  });

  it('is invalid if another Transfer-Encoding precedes chunked', () => {
    expect(head(['Transfer-Encoding', 'gzip', 'Transfer-Encoding', 'chunked']).invalidReason).toBeDefined();
    expect(head(['Transfer-Encoding', 'Chunked']).invalidReason).toBeUndefined();
  });

  it('announces all trailers, but only with chunked encoding', () => {
    const raw = ['Trailer', 'a', 'Trailer', 'b'];
    expect(head([...raw, 'Transfer-Encoding', 'chunked']).trailer).toBe('a, b');
    expect(head(raw).trailer).toBeUndefined();
  });

  it('keeps Content-Length for status 200 and 304, but drops it for 103 and 204', () => {
    expect([103, 200, 204, 304].map((status) => head(['Content-Length', '7'], status).length)).toEqual([
      undefined,
      '7',
      undefined,
      '7',
    ]);
  });

  it('keeps existing cookies without duplicates when a cookie is added', () => {
    const fields = withSetCookies(['set-cookie', 'a', 'x', '1', 'Set-Cookie', 'b'], (cookies) => [...cookies, 'c']);
    expect(fields.join(' ')).toBe('x 1 Set-Cookie a Set-Cookie b Set-Cookie c');
  });
});

it('repeated trailers are joined, and forbidden or invalid trailers are dropped', () => {
  expect(trailersOf(['Sum', '1', 'Set-Cookie', 'a', 'Content-Length', '3', 'x', '\n', 'sum', '2'])).toEqual({
    sum: '1, 2',
  });
});

it('Proxy-Authenticate is stripped from a response', () => {
  expect(head(['Proxy-Authenticate', 'Basic', 'a', '1']).fields).toEqual(['a', '1']);
});

it('a cookie can be added to a response without cookies', () => {
  expect(withSetCookies([], (cookies) => [...cookies, 'c'])).toEqual(['Set-Cookie', 'c']);
});

it('a trailer with an invalid name is dropped', () => {
  expect(trailersOf([':status', '200', 'a', '1'])).toEqual({ a: '1' });
});

it('`requestHeaders` cannot set Expect', () => {
  expect(() => parseHeaderOption('requestHeaders', { Expect: '100-continue' })).toThrow('managed by the proxy');
});

it("the Cookie header is dropped if it holds only the proxy's cookie", () => {
  const request = { url: '/', headers: { cookie: 'server=a' } } as IncomingMessage;
  const client = { address: '192.0.2.1', proto: 'http', isTrusted: false } as const;
  const options = {
    client,
    host: 'a',
    preserveHost: true,
    forwarded: false,
    cookie: '',
    changes: undefined,
    hopFields: [],
  };
  expect(requestHead(request, undefined, options).fields).not.toContain('cookie');
});

it.each([
  { writes: 1 },
  { writes: 0, statusMessage: '\0' },
  { writes: 0, headersSent: true },
  { writes: 0, writable: false },
  { writes: 0, writableNeedDrain: true },
])('early hints are written only if they are valid and the socket is ready: %j', (given) => {
  const { writes, statusMessage, headersSent, ...state } = given;
  const socket = { writable: true, ...state, write: vi.fn() };
  writeInformation(
    { headersSent, socket, req: { httpVersion: '1.1' } } as never,
    { statusCode: 103, statusMessage, rawHeaders: [] } as never,
  );
  expect(socket.write).toHaveBeenCalledTimes(writes);
});

it.each([
  ['1.1', '100-Continue', [], true],
  ['1.0', '100-continue', [], false],
  ['1.1', 'other', [], false],
  ['2.0', '100-continue', [], true],
  ['2.0', '100-continue', [{ ':status': 100 }], false],
])(
  'given HTTP/%s, `Expect: %s` and prior 1xx responses %j, `awaitsContinue` returns %s',
  (httpVersion, field, sentInfoHeaders, awaits) => {
    const req = { httpVersion, httpVersionMajor: parseInt(httpVersion), headers: { expect: field } };
    expect(awaitsContinue({ req, stream: { sentInfoHeaders } } as never)).toBe(awaits);
  },
);
