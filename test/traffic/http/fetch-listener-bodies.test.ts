import { once } from 'node:events';
import { Agent, request, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { buffer, text } from 'node:stream/consumers';
import { describe, expect, it, vi } from 'vitest';
import { fetchListener, type FetchHandler } from '../../../src/entries/http/node.ts';
import { MAX_DRAINED_BYTES } from '../../../src/traffic/http/node/upload.ts';
import { catchWarnings } from '../../support/warnings.ts';
import { send, serveListener } from './serve-listener.ts';

/** Sends a POST, through `agent` if one is given. */
async function post(url: string, body: Uint8Array | string, headers: Record<string, string> = {}, agent?: Agent) {
  const req = request(url, { method: 'POST', headers, agent }).end(body);
  const [response] = (await once(req, 'response')) as [IncomingMessage];
  req.on('error', () => {});
  const { statusCode: status, headers: fields, socket } = response;
  return { status, connection: fields.connection, socket, text: await text(response) };
}

const refuse = (): Response => new Response('no', { status: 413 });

describe.each<[string, FetchHandler]>([
  ['does not read', refuse],
  ['stops reading', ({ body }) => body!.getReader().read().then(refuse)],
  ['cancels', ({ body }) => body!.cancel().then(refuse)],
])('after a handler that %s the body', (_, handler) => {
  it('the connection is reused if the body is at most MAX_DRAINED_BYTES', async () => {
    const url = await serveListener(fetchListener(handler));
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    const first = await post(url, new Uint8Array(MAX_DRAINED_BYTES), {}, agent);
    const next = await post(url, 'a', {}, agent);
    expect([first.status, next.status, next.socket === first.socket]).toEqual([413, 413, true]);
  });

  it.each([{}, { 'transfer-encoding': 'chunked' }])(
    'a client that exceeds MAX_DRAINED_BYTES gets the response with `Connection: close`: %j',
    async (headers) => {
      const url = await serveListener(fetchListener(handler));
      const answer = await post(url, new Uint8Array(MAX_DRAINED_BYTES + 1), headers);
      expect(answer).toMatchObject({ status: 413, connection: 'close', text: 'no' });
    },
  );
});

it('`fetchListener` lets a handler keep reading the request body after responding', async () => {
  const read = Promise.withResolvers<string>();
  const url = await serveListener(fetchListener((req) => (void req.text().then(read.resolve), new Response())));
  await post(url, 'a'.repeat(1 << 20));
  expect(await read.promise).toHaveLength(1 << 20);
});

it.each([true, false])(
  'a client disconnect rejects the body read without calling `onError` (responded: %s)',
  async (isAnswered) => {
    const onError = vi.fn();
    const began = Promise.withResolvers<{ body: Promise<string> }>();
    const handler: FetchHandler = (req) => {
      const body = req.text();
      began.resolve({ body });
      return isAnswered ? refuse() : body.then(refuse);
    };
    const url = await serveListener(fetchListener(handler, { onError }));
    const client: Socket = send(url, 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nhalf');
    const { body } = await began.promise;
    if (isAnswered) await once(client, 'data');
    client.destroy();
    await expect(body).rejects.toThrow();
    expect(onError).not.toHaveBeenCalled();
  },
);

describe('behind a middleware that has read the body', () => {
  const json = { 'content-type': 'application/json' };
  const chunked = { ...json, 'transfer-encoding': 'chunked' };
  const form = { 'content-type': 'application/x-www-form-urlencoded' };

  async function serveBehindParser(parsed: object, handler: FetchHandler, onError?: () => void): Promise<string> {
    const listener = fetchListener(handler, { onError });
    return serveListener((incoming, outgoing) => {
      void buffer(incoming).then(() => listener(Object.assign(incoming, parsed), outgoing));
    });
  }

  it.each([
    ['[1]', json, { body: [1] }],
    ['{}', json, { body: {} }],
    ['null', json, { body: null }],
    ['"1"', json, { body: '1' }],
    ['1', json, { body: '1' }],
    ['"a"', chunked, { body: 'a' }],
    ['', json, { body: {} }],
    ['', chunked, { body: {} }],
    ['[ 1.0 ]', json, { body: [1], rawBody: Buffer.from('[ 1.0 ]') }],
    ['bytes', {}, { body: Buffer.from('bytes') }],
    ['a=1&a=2&b=c+d', form, { body: { a: ['1', '2'], b: 'c d' } }],
  ])('the handler can still read the body %j (headers: %j, parsed as: %j)', async (sent, headers, parsed) => {
    const url = await serveBehindParser(parsed, async (req) => new Response(await req.text()));
    expect(await post(url, sent, headers)).toMatchObject({ status: 200, text: sent });
  });

  it('the request headers describe the re-encoded body', async () => {
    const url = await serveBehindParser({ body: 'é' }, ({ headers }) => Response.json(Object.fromEntries(headers)));
    const sent = await post(url, 'packed', {
      'content-type': 'text/plain; charset=latin1',
      'content-encoding': 'gzip',
    });
    expect(JSON.parse(sent.text)).toMatchObject({ 'content-type': 'text/plain; charset=utf-8', 'content-length': '2' });
    expect(sent.text).not.toContain('gzip');
  });

  it.each([
    ['[1]', json, {}],
    ['{"a":1}', json, { body: {} }],
    ['a=1', form, { body: {} }],
    ['"1"', chunked, { body: '1' }],
    ['[1e999]', json, { body: [Infinity] }],
    ['a[b]=1', form, { body: { a: { b: '1' } } }],
    ['<a/>', { 'content-type': 'text/xml' }, { body: { a: '' } }],
    ['é', { 'content-type': 'application/msgpack' }, { body: '\uFFFD' }],
  ])(
    'reading the body %j causes a 500 and one error report (headers: %j, parsed as: %j)',
    async (sent, headers, parsed) => {
      const onError = vi.fn();
      const url = await serveBehindParser(parsed, async (req) => new Response(await req.text()), onError);
      expect((await post(url, sent, headers)).status).toBe(500);
      expect(onError.mock.calls.join()).toMatch(/^Error: a middleware has read the body.*rawBody$/);
      expect(onError).toHaveBeenCalledOnce();
    },
  );

  it.each([
    ['9007199254740991', 0],
    ['0.5', 0],
    ['-9007199254740993', 1],
  ])('the parsed number %s causes %i precision-loss warnings', async (number, count) => {
    const warnings = catchWarnings();
    const url = await serveBehindParser({ body: [Number(number)] }, async (req) => new Response(await req.text()));
    expect((await post(url, `[${number}]`, json)).status).toBe(200);
    expect(warnings).toHaveLength(count);
  });

  it('a handler that ignores the body responds normally', async () => {
    const onError = vi.fn();
    expect((await post(await serveBehindParser({}, refuse, onError), 'a')).status).toBe(413);
    expect(onError).not.toHaveBeenCalled();
  });
});

it('`fetchListener` reads the request body when middleware has only set a placeholder `body`', async () => {
  const listener = fetchListener(async (req) => new Response(await req.text()));
  const url = await serveListener((incoming, outgoing) => listener(Object.assign(incoming, { body: {} }), outgoing));
  expect((await post(url, '[1]', { 'content-type': 'application/json' })).text).toBe('[1]');
});
