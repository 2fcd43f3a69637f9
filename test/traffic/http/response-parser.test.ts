import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MalformedError } from 'quorate/core';
import { ResponseParser, type ResponseListener } from '../../../src/traffic/http/node/response-parser.js';

/** What a listener has heard, as texts, with neighbouring parts of a body as one. */
class Heard implements ResponseListener {
  readonly events: string[] = [];
  body = '';

  onInformation({ status }: { status: number }): void {
    this.events.push(`information ${status}`);
  }

  onHead({ status, fields }: { status: number; fields: readonly string[] }): void {
    this.events.push(`head ${status} ${fields.join(' ')}`.trim());
  }

  onUpgrade(_: unknown, first: Buffer): void {
    this.events.push(`upgrade ${first.toString()}`);
  }

  onData(data: Buffer): void {
    this.body += data.toString();
  }

  onEnd(last: Buffer | undefined, trailers: readonly string[]): void {
    this.events.push(`body ${this.body}${last?.toString() ?? ''}`.trim(), `end ${trailers.join(' ')}`.trim());
  }
}

function parse(parts: readonly (Buffer | string)[], method = 'GET'): Heard {
  const heard = new Heard();
  const parser = new ResponseParser();
  parser.expect(method, heard);
  for (const part of parts) {
    if (typeof part === 'string') parser.pushText(part);
    else parser.push(part);
  }
  if (!parser.isIdle) heard.events.push(parser.finish() ? 'closed' : 'cut off');
  return heard;
}

const head = 'HTTP/1.1 200 OK\r\n';

const answers: readonly (readonly [name: string, bytes: string, events: readonly string[]])[] = [
  ['a length', `${head}A: 1\r\nContent-Length: 4\r\n\r\nbody`, ['head 200 A 1 Content-Length 4', 'body body', 'end']],
  ['no body', `${head}Content-Length: 0\r\n\r\n`, ['head 200 Content-Length 0', 'body', 'end']],
  [
    'chunks and trailers',
    `${head}Transfer-Encoding: Chunked\r\n\r\n4;a=b\r\nbody\r\n00A\r\n0123456789\r\n0\r\nX-Sum: 2\r\n\r\n`,
    ['head 200', 'body body0123456789', 'end X-Sum 2'],
  ],
  [
    'information before it',
    `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\nLink: a\r\n\r\nHTTP/1.1 204 None\r\n\r\n`,
    ['information 100', 'information 103', 'head 204', 'body', 'end'],
  ],
  ['its end with the connection', `${head}\r\nall`, ['head 200', 'body all', 'end', 'closed']],
  ['less than it says', `${head}Content-Length: 9\r\n\r\nhalf`, ['head 200 Content-Length 9', 'cut off']],
];

describe('an answer with', () => {
  it.each(answers)('%s is read, however it is cut', (_, text, events) => {
    const bytes = Buffer.from(text);
    const cuts = fc.array(fc.nat(bytes.length), { maxLength: 8 });
    fc.assert(
      fc.property(cuts, (places) => {
        const ends = [0, ...places.sort((a, b) => a - b), bytes.length];
        const parts = ends.slice(1).map((end, i) => bytes.subarray(ends[i], end));
        expect(parse(parts).events).toEqual(events);
      }),
    );
    expect(parse(Array.from(bytes, (byte) => Buffer.of(byte))).events).toEqual(events);
  });

  it.each(answers)('%s is read as a text, too', (_, text, events) => {
    expect(parse([text]).events).toEqual(events);
  });

  it.each([
    ['chunks that are longer than they say', `${head}Transfer-Encoding: chunked\r\n\r\n1\r\nab\r\n`],
    ['a size with a sign', `${head}Transfer-Encoding: chunked\r\n\r\n+1\r\na\r\n`],
    ['a size with 0x', `${head}Transfer-Encoding: chunked\r\n\r\n0x1\r\na\r\n`],
    ['a size beyond all numbers', `${head}Transfer-Encoding: chunked\r\n\r\nfffffffffffffffff\r\n`],
    ['another protocol', 'SSH-2.0-OpenSSH\r\n\r\n'],
    ['a line without a colon', `${head}nonsense\r\n\r\n`],
    ['something behind it', `${head}Content-Length: 1\r\n\r\nab`],
    ['a body where none may be', `HTTP/1.1 304 Same\r\n\r\nbody`],
  ])('%s is refused', (_, text) => {
    expect(() => parse([Buffer.from(text)])).toThrow(MalformedError);
    expect(() => parse([text])).toThrow(MalformedError);
  });

  it('a head of 16384 bytes is the longest', () => {
    const long = (length: number): Buffer => {
      const text = `${head}Content-Length: 0\r\nA: `;
      return Buffer.from(`${text}${'a'.repeat(length - text.length)}\r\n\r\n`);
    };
    expect(parse([long(16_384)]).events).toHaveLength(3);
    expect(() => parse([long(16_385)])).toThrow('more than 16384 bytes');
  });

  it('a line between chunks of 4096 bytes is the longest', () => {
    const chunked = (length: number): Buffer =>
      Buffer.from(`${head}Transfer-Encoding: chunked\r\n\r\n0;${'a'.repeat(length - 2)}\r\n\r\n`);
    expect(parse([chunked(4096)]).events).toHaveLength(3);
    expect(() => parse([chunked(4097)])).toThrow('more than 4096 bytes');
  });
});
