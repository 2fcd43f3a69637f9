import type { IncomingMessage } from 'node:http';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, expect, it } from 'vitest';
import { processWarner } from '../../../src/core/report.ts';
import { restoreBody } from '../../../src/traffic/http/node/parsed-body.ts';
import { MAX_DRAINED_BYTES, Upload } from '../../../src/traffic/http/node/upload.ts';

describe('an upload', () => {
  function setUp() {
    const incoming = Object.assign(new PassThrough(), { socket: new PassThrough(), headers: {} });
    return { incoming, upload: new Upload(incoming as unknown as IncomingMessage, () => {}, processWarner) };
  }

  it('is drained up to the limit, and no further', async () => {
    const { incoming, upload } = setUp();
    const drained = upload.drain();
    const paused = [MAX_DRAINED_BYTES - 7, 7, 1].map((length) => {
      incoming.emit('data', { length });
      return incoming.isPaused();
    });
    incoming.socket.destroy();
    await drained;
    expect(paused).toEqual([false, false, true]);
  });

  it('`drain` resolves without waiting if the connection has already closed', async () => {
    const { incoming, upload } = setUp();
    await new Promise((resolve) => incoming.socket.destroy().on('close', resolve));
    expect(await upload.drain()).toBe(true);
  });

  it('keeps its bytes when a middleware has set an encoding', async () => {
    const { incoming, upload } = setUp();
    incoming.setEncoding('latin1').end(Buffer.of(1, 200, 255));
    expect(await buffer(upload.body(new Headers()) as ReadableStream)).toEqual(Buffer.of(1, 200, 255));
  });
});

describe('a body that a parser has read', () => {
  function restore(left: object, fields: Record<string, string>) {
    const headers = new Headers(fields);
    return [
      Buffer.from(restoreBody(left as IncomingMessage, headers, processWarner)).toString(),
      Object.fromEntries(headers),
    ];
  }

  it('is sent without Content-Encoding if the parser decompressed it', () => {
    expect(restore({ body: Buffer.from('abc') }, { 'content-encoding': 'gzip', 'content-length': '23' })).toEqual([
      'abc',
      { 'content-length': '3' },
    ]);
  });

  it('gets no Content-Type if it had none', () => {
    expect(restore({ body: 'abc' }, {})).toEqual(['abc', { 'content-length': '3' }]);
  });

  it('is rebuilt as `{}` if it was an empty JSON object padded with spaces', () => {
    expect(restore({ body: {}, _body: true }, { 'content-type': 'application/json', 'content-length': '9' })[0]).toBe(
      '{}',
    );
  });

  it.each([undefined, null, { a: ['1'] }])('cannot be rebuilt from the parsed form %j', (body) => {
    expect(() => restore({ body }, { 'content-type': 'application/x-www-form-urlencoded' })).toThrow(
      'cannot be rebuilt',
    );
  });
});
