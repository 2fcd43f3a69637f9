import type { IncomingMessage } from 'node:http';
import { describe, expect, it } from 'vitest';
import { answerHead, withSetCookies } from '../../../src/traffic/http/node/answer.js';
import { trailersOf } from '../../../src/traffic/http/node/fields.js';

const head = (rawHeaders: string[], statusCode = 200) => answerHead({ statusCode, rawHeaders } as IncomingMessage);

describe('the head of an answer', () => {
  it('loses the fields that any of its Connection fields names', () => {
    const raw = ['Connection', 'A, b', 'Connection', 'c', 'a', '1', 'B', '2', 'c', '3', 'd', 'a'];
    expect(head(raw).fields).toEqual(['d', 'a']);
  });

  it('is flawed by a coding in a field before chunked', () => {
    expect(head(['Transfer-Encoding', 'gzip', 'Transfer-Encoding', 'chunked']).flaw).toBeDefined();
    expect(head(['Transfer-Encoding', 'Chunked']).flaw).toBeUndefined();
  });

  it('announces all trailers, but only with chunks', () => {
    const raw = ['Trailer', 'a', 'Trailer', 'b'];
    expect(head([...raw, 'Transfer-Encoding', 'chunked']).trailer).toBe('a, b');
    expect(head(raw).trailer).toBeUndefined();
  });

  it('has a length only where its status allows one', () => {
    expect([103, 200, 204, 304].map((status) => head(['Content-Length', '7'], status).length)).toEqual([
      undefined,
      '7',
      undefined,
      '7',
    ]);
  });

  it('keeps each cookie once when one is added', () => {
    const fields = withSetCookies(['set-cookie', 'a', 'x', '1', 'Set-Cookie', 'b'], (cookies) => [...cookies, 'c']);
    expect(fields.join(' ')).toBe('x 1 Set-Cookie a Set-Cookie b Set-Cookie c');
  });
});

it('trailers join repeated fields, and lose those that belong in a head or cannot be sent', () => {
  expect(trailersOf(['Sum', '1', 'Set-Cookie', 'a', 'Content-Length', '3', 'x', '\n', 'sum', '2'])).toEqual({
    sum: '1, 2',
  });
});
