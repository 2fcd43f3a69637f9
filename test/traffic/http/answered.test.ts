import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { balancedFetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { freePort, SmallServer } from '../health/node/small-server.js';
import { fakeFetch } from './fake-fetch.js';
import { serve } from './answered-fixtures.js';

const json: RequestListener = (_, response) => response.setHeader('content-type', 'application/json').end('{"a":1}');

describe('the answer', () => {
  it('is the response that fetch has made', async () => {
    const { api } = await serve(json);
    const response = await api.fetch('/x');
    expect(response).toBeInstanceOf(Response);
    expect(response).toMatchObject({ status: 200, ok: true, redirected: false, type: 'basic' });
    expect(new URL(response.url).pathname).toBe('/x');
    expect(response.headers.get('content-type')).toBe('application/json');
    expect(inspect(response)).toContain('status: 200');
    expect(response.bodyUsed).toBe(false);
    expect(await response.json()).toEqual({ a: 1 });
    expect(response.bodyUsed).toBe(true);
    await expect(response.text()).rejects.toThrow(TypeError);
  });

  it('streams also pieces that are empty, as other platforms and tests may send them', async () => {
    const pieces = new ReadableStream({
      start(controller) {
        for (const text of ['', 'hello']) controller.enqueue(new TextEncoder().encode(text));
        controller.close();
      },
    });
    const fetch = (): Promise<Response> => Promise.resolve(new Response(pieces));
    const api = balancedFetch({ servers: ['http://a'], fetch });
    const { body } = await api.fetch('/');
    expect(await new Response(body).text()).toBe('hello');
  });
});

describe('a server is busy', () => {
  it.each(['text', 'json', 'arrayBuffer', 'blob', 'bytes'] as const)('until %s() has read all', async (name) => {
    let end = (): unknown => undefined;
    const { api, inFlight } = await serve((_, response) => {
      response.write('{"a":');
      end = () => response.end('1}');
    });
    const response = await api.fetch('/');
    if (!(name in response)) return; // older platforms
    const value = response[name]();
    expect(inFlight()).toBe(1);
    end();
    await value;
    expect(inFlight()).toBe(0);
  });

  it('until its stream was read, whoever does it', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    expect(response.body).toBe(response.body);
    expect(inFlight()).toBe(1);
    const chunks = await Readable.fromWeb(response.body as never).toArray();
    expect(Buffer.concat(chunks as Buffer[]).toString()).toBe('{"a":1}');
    expect(inFlight()).toBe(0);
  });

  it('until the body was read by a method after somebody looked at the stream', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    expect(response.body).not.toBeNull();
    expect(response.bodyUsed).toBe(false);
    expect(await response.json()).toEqual({ a: 1 });
    expect(response.bodyUsed).toBe(true);
    expect(inFlight()).toBe(0);
  });

  it('until the body is cancelled, which closes the connection', async () => {
    let closed: Promise<unknown> | undefined;
    const { api, inFlight } = await serve((_, response: ServerResponse) => {
      response.write('endless');
      closed = once(response, 'close');
    });
    const response = await api.fetch('/');
    await response.body!.cancel();
    expect(inFlight()).toBe(0);
    await closed;
  });

  it('until a clone was read, and the response can be read as well', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    const copy = response.clone();
    expect(await copy.json()).toEqual({ a: 1 });
    expect(inFlight()).toBe(0);
    expect(await response.json()).toEqual({ a: 1 });
  });

  it('no longer when the answer has no body', async () => {
    const { api, inFlight } = await serve((_, response) => response.writeHead(204).end());
    await api.fetch('/');
    await api.fetch('/', { method: 'HEAD' });
    expect(inFlight()).toBe(0);
  });

  it('for ten seconds when nobody reads the answer, which is there to be read later', async () => {
    const clock = new VirtualClock();
    const { api, inFlight } = await serve(json, clock);
    const response = await api.fetch('/');
    await clock.run(9_999);
    expect(inFlight()).toBe(1);
    await clock.run(1);
    expect(inFlight()).toBe(0);
    expect(await response.json()).toEqual({ a: 1 });
    expect(inFlight()).toBe(0);
  });

  it('no longer at the end, when nobody reads', async () => {
    const { api, inFlight } = await serve(json);
    await api.fetch('/');
    await api.close();
    expect(inFlight()).toBe(0);
  });
});

describe('a failure of a server', () => {
  it('is a body that breaks off', async () => {
    const { api } = await serve((_, response) => {
      response.writeHead(200, { 'content-length': 10 }).write('half', () => response.destroy());
    });
    await expect((await api.fetch('/')).text()).rejects.toThrow();
    const broken = await api.fetch('/');
    await expect(broken.body!.getReader().closed).rejects.toThrow();
    expect(api.status()[0]).toMatchObject({ failures: 2, inFlight: 0 });
  });

  it.each<[string, (response: Response) => Promise<unknown>]>([
    ['text()', (response) => response.text()],
    ['a stream', (response) => response.body!.pipeTo(new WritableStream())],
    ['a clone', (response) => response.clone().text()],
  ])('is not a call that is aborted while %s reads the body', async (_, read) => {
    const { api } = await serve((_, response) => void response.write('half'));
    const controller = new AbortController();
    const reading = read(await api.fetch('/', { signal: controller.signal }));
    controller.abort(new Error('enough'));
    await expect(reading).rejects.toThrow();
    expect(api.status()[0]).toMatchObject({ failures: 0, inFlight: 0 });
  });

  it('is a body that has not come when the time of the call is up', async () => {
    const { api } = await serve((_, response) => void response.write('half'));
    const controller = new AbortController();
    const reading = (await api.fetch('/', { signal: controller.signal })).text();
    controller.abort(new DOMException('too late', 'TimeoutError'));
    await expect(reading).rejects.toThrow();
    expect(api.status()[0]).toMatchObject({ failures: 1, inFlight: 0 });
  });

  it('is not a body that is not JSON', async () => {
    const { api } = await serve((_, response) => response.end('plain'));
    await expect((await api.fetch('/')).json()).rejects.toThrow(SyntaxError);
    expect(api.status()[0]).toMatchObject({ failures: 0, inFlight: 0 });
  });

  it('is a port at which nothing listens, and another server answers', async () => {
    const server = await SmallServer.http(json);
    const api = balancedFetch({ servers: [`127.0.0.1:${await freePort()}`, server.node], random: () => 0 });
    const post = { method: 'POST', body: '{}' };
    expect(await (await api.fetch('/', post)).json()).toEqual({ a: 1 });
    expect(api.status()).toMatchObject([{ failures: 1 }, { failures: 0 }]);
  });
});

describe('a POST that is answered with a redirect', () => {
  it('is not sent again when nothing listens where that leads', async () => {
    const location = `http://127.0.0.1:${await freePort()}/`;
    const server = await SmallServer.http((_, response) => response.writeHead(303, { location }).end());
    const api = balancedFetch({ servers: [server.node] });
    await expect(api.fetch('/', { method: 'POST' })).rejects.toMatchObject({ outcome: 'unknown' });
    expect(api.status()[0]!.requests).toBe(1);
  });

  it.each([
    ['http://a', { code: 'ENOTFOUND', hostname: 'login' }, 'unknown'],
    ['http://a', { code: 'ENOTFOUND', hostname: 'a' }, 'failed'],
    ['http://10.0.0.1', { code: 'ECONNREFUSED', address: '10.0.0.2', port: 80 }, 'unknown'],
    ['https://a', { code: 'ECONNREFUSED', address: '10.0.0.2', port: 443 }, 'failed'],
    ['http://[::1]:81', { code: 'ECONNREFUSED', address: '::1', port: 81 }, 'failed'],
  ])('is known by the error: at %s, %j has the outcome %s', async (server, error, outcome) => {
    const { fetch } = fakeFetch(() => Object.assign(new Error('no connection'), error));
    const api = balancedFetch({ servers: [server], fetch });
    await expect(api.fetch('/', { method: 'POST' })).rejects.toMatchObject({ outcome });
  });
});

describe('the body of an answer', () => {
  const open = () => balancedFetch({ servers: ['a'], fetch: fakeFetch(() => 200).fetch, clock: new VirtualClock() });

  it('can be looked at after it was read', async () => {
    await using api = open();
    const response = await api.fetch('/');
    expect(response.bodyUsed).toBe(false);
    await response.text();
    expect([response.body?.locked, response.bodyUsed]).toEqual([true, true]);
    expect(inspect(response)).toContain('bodyUsed: true');
  });

  it('can be cloned after it was looked at', async () => {
    await using api = open();
    const response = await api.fetch('/');
    expect(response.body?.locked).toBe(false);
    expect(await Promise.all([response.clone().text(), response.text()])).toEqual(['by a', 'by a']);
  });
});
