import { once } from 'node:events';
import type { RequestListener, ServerResponse } from 'node:http';
import { Readable } from 'node:stream';
import { inspect } from 'node:util';
import { describe, expect, it } from 'vitest';
import { balancedFetch } from 'quorate/http';
import { VirtualClock } from 'quorate/testing';
import { freePort, SmallServer } from '../health/node/small-server.ts';
import { fakeFetch } from './fake-fetch.ts';
import { serve } from './response-watcher-fixtures.ts';

const json: RequestListener = (_, response) => response.setHeader('content-type', 'application/json').end('{"a":1}');

describe('a balancedFetch response', () => {
  it('behaves like a native Response', async () => {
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

  it('streams a body that contains empty chunks', async () => {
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

describe('a request', () => {
  it.each(['text', 'json', 'arrayBuffer', 'blob', 'bytes'] as const)(
    'counts as in flight until %s() has read the whole body',
    async (name) => {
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
    },
  );

  it('counts as in flight until its response stream has been read', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    expect(response.body).toBe(response.body);
    expect(inFlight()).toBe(1);
    const chunks = await Readable.fromWeb(response.body as never).toArray();
    expect(Buffer.concat(chunks as Buffer[]).toString()).toBe('{"a":1}');
    expect(inFlight()).toBe(0);
  });

  it('stops counting as in flight when json() reads the body after `body` was accessed', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    expect(response.body).not.toBeNull();
    expect(response.bodyUsed).toBe(false);
    expect(await response.json()).toEqual({ a: 1 });
    expect(response.bodyUsed).toBe(true);
    expect(inFlight()).toBe(0);
  });

  it('stops counting as in flight and closes its connection when the body is cancelled', async () => {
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

  it('stops counting as in flight once a clone is read, and the original stays readable', async () => {
    const { api, inFlight } = await serve(json);
    const response = await api.fetch('/');
    const copy = response.clone();
    expect(await copy.json()).toEqual({ a: 1 });
    expect(inFlight()).toBe(0);
    expect(await response.json()).toEqual({ a: 1 });
  });

  it('stops counting as in flight immediately if the response has no body', async () => {
    const { api, inFlight } = await serve((_, response) => response.writeHead(204).end());
    await api.fetch('/');
    await api.fetch('/', { method: 'HEAD' });
    expect(inFlight()).toBe(0);
  });

  it('stops counting as in flight after ten seconds if its response is not read', async () => {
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

  it('stops counting as in flight on close() if the response is unread', async () => {
    const { api, inFlight } = await serve(json);
    await api.fetch('/');
    await api.close();
    expect(inFlight()).toBe(0);
  });
});

describe("a server's failure count", () => {
  it('increases when a response body is truncated', async () => {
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
  ])('does not increase when the caller aborts while %s reads the body', async (_, read) => {
    const { api } = await serve((_, response) => void response.write('half'));
    const controller = new AbortController();
    const reading = read(await api.fetch('/', { signal: controller.signal }));
    controller.abort(new Error('enough'));
    await expect(reading).rejects.toThrow();
    expect(api.status()[0]).toMatchObject({ failures: 0, inFlight: 0 });
  });

  it("increases when the caller's timeout expires before the body arrives", async () => {
    const { api } = await serve((_, response) => void response.write('half'));
    const controller = new AbortController();
    const reading = (await api.fetch('/', { signal: controller.signal })).text();
    controller.abort(new DOMException('too late', 'TimeoutError'));
    await expect(reading).rejects.toThrow();
    expect(api.status()[0]).toMatchObject({ failures: 1, inFlight: 0 });
  });

  it('does not increase when json() fails to parse the body', async () => {
    const { api } = await serve((_, response) => response.end('plain'));
    await expect((await api.fetch('/')).json()).rejects.toThrow(SyntaxError);
    expect(api.status()[0]).toMatchObject({ failures: 0, inFlight: 0 });
  });

  it('increases on a refused connection, and another server serves the request', async () => {
    const server = await SmallServer.http(json);
    const api = balancedFetch({ servers: [`127.0.0.1:${await freePort()}`, server.node], random: () => 0 });
    const post = { method: 'POST', body: '{}' };
    expect(await (await api.fetch('/', post)).json()).toEqual({ a: 1 });
    expect(api.status()).toMatchObject([{ failures: 1 }, { failures: 0 }]);
  });
});

describe('a POST that is answered with a redirect', () => {
  it('is not retried when the redirect target refuses the connection', async () => {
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
  ])("infers the outcome from the error's address: for server %s, %j means %s", async (server, error, outcome) => {
    const { fetch } = fakeFetch(() => Object.assign(new Error('no connection'), error));
    const api = balancedFetch({ servers: [server], fetch });
    await expect(api.fetch('/', { method: 'POST' })).rejects.toMatchObject({ outcome });
  });
});

describe('a response body', () => {
  const open = () => balancedFetch({ servers: ['a'], fetch: fakeFetch(() => 200).fetch, clock: new VirtualClock() });

  it('can be inspected after it was read', async () => {
    await using api = open();
    const response = await api.fetch('/');
    expect(response.bodyUsed).toBe(false);
    await response.text();
    expect([response.body?.locked, response.bodyUsed]).toEqual([true, true]);
    expect(inspect(response)).toContain('bodyUsed: true');
  });

  it('can be cloned after `body` was accessed', async () => {
    await using api = open();
    const response = await api.fetch('/');
    expect(response.body?.locked).toBe(false);
    expect(await Promise.all([response.clone().text(), response.text()])).toEqual(['by a', 'by a']);
  });
});

describe('a response whose `body` was accessed', () => {
  it.each([404, 999])('gives its status %i and its URL to its clones', async (status) => {
    const { api } = await serve((_, response) => response.writeHead(status, 'No').end('no'));
    const response = await api.fetch('/x');
    expect(response.body).not.toBeNull();
    const clone = response.clone().clone();
    expect(clone).toMatchObject({ status, statusText: 'No', ok: false, url: response.url, type: 'basic' });
    expect([await clone.text(), await response.text()]).toEqual(['no', 'no']);
  });

  it('streams all chunks when they share one buffer', async () => {
    const bytes = new TextEncoder().encode('abcdef');
    const pieces = new ReadableStream({
      start(controller) {
        for (const start of [0, 3]) controller.enqueue(bytes.subarray(start, start + 3));
        controller.close();
      },
    });
    const api = balancedFetch({ servers: ['http://a'], fetch: () => Promise.resolve(new Response(pieces)) });
    const { body } = await api.fetch('/');
    expect(await new Response(body).text()).toBe('abcdef');
  });
});
