import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { RequestError } from '../../../src/entries/host.ts';
import { fetchListener } from '../../../src/entries/http/node.ts';
import {
  defineService,
  implement,
  method,
  rpcServer,
  type,
  type Handlers,
  type ServiceClient,
} from '../../../src/entries/rpc.ts';
import { httpClient, httpHandler, type HttpHandlerOptions } from '../../../src/entries/rpc/http.ts';
import { budget } from '../../support/budget.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

const numbers = defineService('numbers', {
  count: method({ input: type<number>(), output: type<number>(), stream: 'server' }),
  sum: method({ input: type<number>(), output: type<number>(), stream: 'client' }),
  double: method({ input: type<number>(), output: type<number>(), stream: 'both' }),
  texts: method({ output: type<string>(), stream: 'server' }),
  lengths: method({ input: type<string>(), output: type<number>(), stream: 'client' }),
});

type All = Handlers<typeof numbers.methods>;

function* upTo(n: number): Generator<number> {
  for (let i = 0; i < n; i++) yield i;
}

const never = (): Promise<never> => new Promise(() => {});
const LARGE = 'x'.repeat(100_000);

const handlers: All = {
  count: upTo,
  sum: async (items) => {
    let sum = 0;
    for await (const item of items) sum += item;
    return sum;
  },
  double: async function* (items) {
    for await (const item of items) yield 2 * item;
  },
  texts: () => [],
  lengths: async (items) => {
    let length = 0;
    for await (const item of items) length += item.length;
    return length;
  },
};

/** Doubles 1 until it exceeds 100, sending each response back as the next request. */
async function pingPong({ double }: ServiceClient<typeof numbers.methods>): Promise<number[]> {
  let answered!: (item: number) => void;
  async function* questions(): AsyncGenerator<number> {
    for (let next = 1; next < 100;) {
      const answer = new Promise<number>((resolve) => (answered = resolve));
      yield next;
      next = await answer;
    }
  }
  const answers: number[] = [];
  for await (const item of double(questions())) {
    answers.push(item);
    answered(item);
  }
  return answers;
}

/** A server and a client in one process, with virtual time. */
function scene(overrides: Partial<All> = {}, options: HttpHandlerOptions = {}) {
  const time = new VirtualTime();
  const { clock } = time;
  const server = rpcServer({ services: [implement(numbers, { ...handlers, ...overrides })], clock });
  const handler = httpHandler(server, options);
  const fetch = (path: unknown, init?: RequestInit): Promise<Response> =>
    handler(new Request(`http://api${path as string}`, init));
  const post = (path: string, body: string, contentType = 'application/x-ndjson'): Promise<Response> =>
    fetch(`/numbers/${path}`, { method: 'POST', headers: { 'content-type': contentType }, body });
  return { time, server, handler, post, client: httpClient({ fetch, clock }).service(numbers) };
}

afterEach(() => {
  vi.unstubAllGlobals();
});

const MANY = budget(1000, 10_000);

describe('streaming over HTTP', () => {
  it('a server stream delivers all items in order', async () => {
    const { client } = scene();
    expect(await Array.fromAsync(client.count(MANY))).toEqual([...upTo(MANY)]);
    expect(await Array.fromAsync(client.count(0))).toEqual([]);
  });

  it('a server stream is one JSON line per item, followed by an end line', async () => {
    const { post } = scene();
    const response = await post('count', '2', 'application/json');
    expect(response.headers.get('content-type')).toBe('application/x-ndjson');
    expect(await response.text()).toBe('{"result":0}\n{"result":1}\n{"end":2}\n');
  });

  it('a client stream delivers all items in order', async () => {
    const { client } = scene();
    expect(await client.sum(upTo(MANY))).toBe((MANY * (MANY - 1)) / 2);
    expect(await client.sum([])).toBe(0);
  });

  it('a client stream may use CRLF, contain blank lines and omit the final newline', async () => {
    const { post } = scene();
    expect(await (await post('sum', '1\n2\r\n\n3')).text()).toBe('6');
  });

  it('a bidirectional stream interleaves requests and responses', async () => {
    const { time, client } = scene();
    expect(await time.settled(pingPong(client))).toEqual([2, 4, 8, 16, 32, 64, 128]);
  });

  it('a server stream waits for a slow reader', async () => {
    let made = 0;
    const texts = function* (): Generator<string> {
      for (; made < 100; made++) yield LARGE;
    };
    const { time, client } = scene({ texts });
    const reader = client.texts();
    await time.settled(reader.next());
    await time.clock.run(1000);
    expect(made).toBeLessThan(5);
    expect(await time.settled(Array.fromAsync(reader))).toHaveLength(99);
  });

  it('a client stream waits for a slow handler', async () => {
    let made = 0;
    const texts = function* (): Generator<string> {
      for (; made < 100; made++) yield LARGE;
    };
    let resume!: () => void;
    const free = new Promise<void>((resolve) => (resume = resolve));
    const lengths: All['lengths'] = async (items) => {
      await free;
      return handlers.lengths(items, undefined as never);
    };
    const { time, client } = scene({ lengths });
    const call = client.lengths(texts());
    await time.clock.run(1000);
    expect(made).toBeLessThan(5);
    resume();
    expect(await time.settled(call)).toBe(100 * LARGE.length);
  });

  it('the call ends on the server when the client stops reading', async () => {
    let isOver = false;
    const count = async function* (): AsyncGenerator<number> {
      try {
        yield 1;
        await never();
      } finally {
        isOver = true;
      }
    };
    const { time, server, client } = scene({ count });
    const readOne = async (): Promise<void> => {
      for await (const item of client.count(0)) if (item === 1) break;
    };
    await time.settled(readOne());
    await time.clock.run(0);
    expect(server.status().running).toBe(0);
    expect(isOver).toBe(false); // the generator is blocked, and can finish only when it resumes
  });

  it("a stream that fails before its first item has the error's HTTP status and code", async () => {
    const { time, post, client } = scene({
      count: () => {
        throw new RequestError('sold-out', 'none is left');
      },
    });
    expect((await post('count', '1', 'application/json')).status).toBe(422);
    expect(await time.rejection(Array.fromAsync(client.count(1)))).toMatchObject({
      code: 'sold-out',
      outcome: 'failed',
    });
  });

  it('a stream yields its items, then throws the error with its code and details', async () => {
    const count = function* (): Generator<number> {
      yield 1;
      throw new RequestError('sold-out', 'no more', { details: { item: 'a' } });
    };
    const { time, client } = scene({ count });
    const reader = client.count(5);
    expect(await time.settled(reader.next())).toEqual({ done: false, value: 1 });
    expect(await time.rejection(reader.next())).toMatchObject({ code: 'sold-out', details: { item: 'a' } });
  });

  it('a stream ends on both sides at its deadline', async () => {
    const count = async function* (): AsyncGenerator<number> {
      yield 1;
      await never();
    };
    const { time, server, client } = scene({ count });
    const reader = client.count(0, { timeoutMs: 1000 });
    await time.settled(reader.next());
    expect(await time.rejection(reader.next())).toMatchObject({ code: 'timeout' });
    expect(time.clock.now()).toBe(1000);
    expect(server.status().running).toBe(0);
  });

  it('a timeout is reported on the last line, for clients that have no timer', async () => {
    const count = async function* (): AsyncGenerator<number> {
      yield 1;
      await never();
    };
    const { time, handler } = scene({ count });
    const headers = { 'content-type': 'application/json', 'timeout-ms': '1000' };
    const response = await handler(new Request('http://api/numbers/count', { method: 'POST', headers, body: '1' }));
    expect(await time.settled(response.text())).toMatch(/^{"result":1}\n{"error":{"code":"timeout",/);
  });

  it('a client stream that throws rejects the call with that error, and ends the handler', async () => {
    const { time, server, client } = scene();
    const broken = function* (): Generator<number> {
      yield 1;
      throw new Error('broken');
    };
    expect(await time.rejection(client.sum(broken()))).toEqual(new Error('broken'));
    await time.clock.run(0);
    expect(server.status().running).toBe(0);
  });

  it("a client stream's source is closed when the handler returns early", async () => {
    let isOver = false;
    const endless = function* (): Generator<number> {
      try {
        for (;;) yield 1;
      } finally {
        isOver = true;
      }
    };
    const { time, client } = scene({
      sum: async (items) => {
        for await (const item of items) return item;
        return 0;
      },
    });
    expect(await time.settled(client.sum(endless()))).toBe(1);
    await time.clock.run(0);
    expect(isOver).toBe(true);
  });

  it('an idle stream sends an empty line every 15 seconds, which readers skip', async () => {
    const count = async function* (): AsyncGenerator<number> {
      await sleepInBackground(time.clock, 40_000);
      yield 1;
    };
    const { time, post, client } = scene({ count });
    const response = await post('count', '1', 'application/json');
    expect(await time.settled(response.text())).toBe('\n\n{"result":1}\n{"end":1}\n');
    expect(await time.settled(Array.fromAsync(client.count(1)))).toEqual([1]);
  });

  it.each([
    ['an item above the limit', `"${'x'.repeat(1000)}"\n`, 'too-large'],
    ['an item above the limit that never ends', 'x'.repeat(1001), 'too-large'],
    ['invalid JSON', '1\n{\n', 'malformed'],
  ])('a client stream is refused for %s', async (_, body, code) => {
    const { time, post } = scene({}, { maxBodyBytes: 1000 });
    expect(await (await time.settled(post('sum', body))).json()).toMatchObject({ code });
  });

  it('a client stream is refused as text/plain, which a cross-site page could send', async () => {
    const { post } = scene();
    expect((await post('sum', '1', 'text/plain')).status).toBe(415);
  });

  it.each([
    ['before the end line', '{"result":1}\n'],
    ['in the middle of a line', '{"result":1}\n{"res'],
    ['after fewer items than the server sent', '{"result":1}\n{"end":2}\n'],
  ])('a stream that is truncated %s fails with an unknown outcome', async (_, text) => {
    const headers = { 'content-type': 'application/x-ndjson' };
    const client = httpClient({ fetch: async () => new Response(text, { headers }) }).service(numbers);
    const reader = client.count(1);
    expect(await reader.next()).toEqual({ done: false, value: 1 });
    await expect(reader.next()).rejects.toMatchObject({ outcome: 'unknown' });
  });

  it('a client stream fails with `not-supported` where fetch cannot stream request bodies', async () => {
    const { time, client } = scene();
    const Platform = Request;
    vi.stubGlobal(
      'Request',
      class extends Platform {
        constructor(url: string, init: RequestInit) {
          super(url, { ...init, body: '[object ReadableStream]' });
        }
      },
    );
    expect(await time.rejection(client.sum([1]))).toMatchObject({ code: 'not-supported', outcome: 'failed' });
  });
});

describe('over a socket', () => {
  let http: Server;

  afterEach(() => {
    http.closeAllConnections();
    http.close();
  });

  async function connect(overrides: Partial<All> = {}) {
    const server = rpcServer({ services: [implement(numbers, { ...handlers, ...overrides })] });
    http = createServer(fetchListener(httpHandler(server))).listen(0, '127.0.0.1');
    await once(http, 'listening');
    const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}`;
    return httpClient({ fetch: (path, init) => fetch(url + (path as string), init) }).service(numbers);
  }

  it('a bidirectional stream interleaves requests and responses', async () => {
    const client = await connect();
    expect(await pingPong(client)).toEqual([2, 4, 8, 16, 32, 64, 128]);
  });

  it('a handler can respond before an endless client stream ends', async () => {
    const sum: All['sum'] = async (items) => {
      for await (const item of items) return item;
      return 0;
    };
    const client = await connect({ sum });
    const endless = function* (): Generator<number> {
      for (;;) yield -Number.MAX_VALUE; // long lines fill the buffers sooner
    };
    expect(await client.sum(endless())).toBe(-Number.MAX_VALUE);
  });

  it('a stream fails with `connection-lost` when its connection closes', async () => {
    const count = async function* (): AsyncGenerator<number> {
      yield 1;
      await never();
    };
    const client = await connect({ count });
    const reader = client.count(1);
    await reader.next();
    http.closeAllConnections();
    await expect(reader.next()).rejects.toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
  });
});
