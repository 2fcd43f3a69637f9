import { describe, expect, it } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { messagePackCodec } from '../../../src/entries/codec.ts';
import { RequestError } from '../../../src/entries/host.ts';
import {
  callMetrics,
  defineService,
  implement,
  method,
  type,
  type CallContext,
  type Handlers,
} from '../../../src/entries/rpc.ts';
import { Scene } from './scene.ts';

const numbers = defineService('numbers', {
  count: method({ input: type<number>(), output: type<number>(), stream: 'server' }),
  sum: method({ input: type<number>(), output: type<number>(), stream: 'client' }),
  double: method({ input: type<number>(), output: type<number>(), stream: 'both' }),
  repeat: method({ input: type<string>(), output: type<string>(), stream: 'both' }),
  blocks: method({ input: type<number>(), output: type<Uint8Array>(), stream: 'server' }),
});

type All = Handlers<typeof numbers.methods>;

function* upTo(n: number): Generator<number> {
  for (let i = 0; i < n; i++) yield i;
}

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
  repeat: (items) => items,
  blocks: function* (n) {
    for (const i of upTo(n)) yield new Uint8Array(100_000).fill(i);
  },
};

async function scene(own: Partial<All> = {}, options = {}) {
  const time = new Scene();
  const server = await time.server('server', implement(numbers, { ...handlers, ...own }), options);
  return { time, server, client: (await time.client(['server'])).service(numbers) };
}

const never = (): Promise<never> => new Promise(() => {});

describe('a stream', () => {
  it("delivers all of the server's items in order", async () => {
    const { time, client } = await scene();
    expect(await time.settled(Array.fromAsync(client.count(1000)))).toEqual([...upTo(1000)]);
  });

  it('ends normally when it has no items', async () => {
    const { time, client } = await scene();
    expect(await time.settled(Array.fromAsync(client.count(0)))).toEqual([]);
    expect(await time.settled(client.sum([]))).toBe(0);
  });

  it("delivers all of the client's items in order", async () => {
    const { time, client } = await scene();
    expect(await time.settled(client.sum(upTo(1000)))).toBe(499_500);
  });

  it('interleaves requests and responses when it is bidirectional', async () => {
    const { time, client } = await scene();
    let answered!: (item: number) => void;
    async function* questions(): AsyncGenerator<number> {
      for (let next = 1; next < 100;) {
        const answer = new Promise<number>((resolve) => (answered = resolve));
        yield next;
        next = await answer; // each request is the previous response
      }
    }
    const answers: number[] = [];
    const talk = async (): Promise<void> => {
      for await (const item of client.double(questions())) {
        answers.push(item);
        answered(item);
      }
    };
    await time.settled(talk());
    expect(answers).toEqual([2, 4, 8, 16, 32, 64, 128]);
  });

  it("continues in both directions when the transport's queue is briefly full", async () => {
    const time = new Scene({ maxQueuedMessages: 2 });
    await time.server('server', implement(numbers, handlers));
    const client = (await time.client(['server'])).service(numbers);
    // Large enough that each side must grant credit while its own items fill the transport.
    const items = Array.from({ length: 40 }, (_, i) => 'x'.repeat(60_000) + i);
    expect(await time.settled(Array.fromAsync(client.repeat(items)))).toEqual(items);
  });

  it('carries more than its window, and waits for a slow reader', async () => {
    let made = 0;
    const blocks = function* (n: number): Generator<Uint8Array> {
      for (; made < n; made++) yield new Uint8Array(100_000);
    };
    const { time, client } = await scene({ blocks });
    const reader = client.blocks(200)[Symbol.asyncIterator]();
    await time.settled(reader.next());
    await time.clock.run(1000);
    expect(made).toBeLessThan(15); // 768 KiB are in flight
    for (let i = 1; i < 200; i++) expect((await time.settled(reader.next())).done).toBe(false);
    expect((await time.settled(reader.next())).done).toBe(true);
  });

  it("ignores the client's default timeout, but honours its own", async () => {
    const { time } = await scene();
    const slow = defineService('slow', { tick: method({ output: type<number>(), stream: 'server' }) });
    const tick = async function* (): AsyncGenerator<number> {
      for (const i of upTo(3)) {
        await sleepInBackground(time.clock, 10_000);
        yield i;
      }
    };
    await time.server('slow', implement(slow, { tick }));
    const client = (await time.client(['slow'], { transport: time.transport('b'), timeoutMs: 1000 })).service(slow);
    expect(await time.settled(Array.fromAsync(client.tick()))).toEqual([0, 1, 2]);
    expect(await time.rejection(Array.fromAsync(client.tick(undefined, { timeoutMs: 15_000 })))).toMatchObject({
      code: 'timeout',
    });
  });

  it('yields the items sent before an error, then throws the error', async () => {
    const count = function* (): Generator<number> {
      yield 1;
      throw new RequestError('sold-out', 'no more');
    };
    const { time, client } = await scene({ count });
    const reader = client.count(5);
    expect(await time.settled(reader.next())).toEqual({ done: false, value: 1 });
    expect(await time.rejection(reader.next())).toMatchObject({ code: 'sold-out' });
  });

  it("rejects the call and aborts the handler when the client's source throws", async () => {
    let signal!: AbortSignal;
    const sum = (_: AsyncIterable<number>, context: CallContext): Promise<never> => {
      signal = context.signal;
      return never();
    };
    const { time, client } = await scene({ sum });
    const broken = function* (): Generator<number> {
      yield 1;
      throw new Error('broken');
    };
    expect(await time.rejection(client.sum(broken()))).toEqual(new Error('broken'));
    await time.clock.run(10);
    expect(signal.aborted).toBe(true);
  });

  it('ends on the server when the client stops reading', async () => {
    let isOver = false;
    const count = async function* (): AsyncGenerator<number> {
      try {
        for (const i of upTo(1e9)) yield i;
      } finally {
        isOver = true;
      }
    };
    const { time, server, client } = await scene({ count });
    const readOne = async (): Promise<void> => {
      for await (const item of client.count(0)) if (item === 0) break;
    };
    await time.settled(readOne());
    await time.clock.run(10);
    expect(isOver).toBe(true);
    expect(server.status().running).toBe(0);
  });

  it('fails without a retry when its connection is lost', async () => {
    let calls = 0;
    const count = async function* (): AsyncGenerator<number> {
      calls++;
      yield 1;
      await never();
    };
    const { time, server, client } = await scene({ count });
    const reader = client.count(0);
    await time.settled(reader.next());
    time.network.disconnect('client', 'server');
    expect(await time.rejection(reader.next())).toMatchObject({ code: 'connection-lost', outcome: 'unknown' });
    await time.clock.run(10);
    expect([calls, server.status().running]).toEqual([1, 0]);
  });

  it('counts as running in middleware until its last item', async () => {
    const metrics = callMetrics();
    const { time, client } = await scene({}, { middleware: [metrics] });
    const reader = client.blocks(100);
    await time.settled(reader.next());
    expect(metrics.status()['numbers/blocks']).toMatchObject({ running: 1, calls: 0 });
    await time.settled(Array.fromAsync(reader));
    expect(metrics.status()['numbers/blocks']).toMatchObject({ running: 0, calls: 1 });
  });
});

describe('a peer that violates the stream protocol', () => {
  /** Opens a stream by hand, and sends these messages for it. */
  async function send(messages: readonly object[]): Promise<unknown> {
    const sum: All['sum'] = async (items, context) => {
      await sleepInBackground(time.clock, 100);
      return handlers.sum(items, context);
    };
    const { time } = await scene({ sum });
    const transport = time.transport('stranger');
    const { openRequests } = await import('../../../src/entries/host.ts');
    const requests = openRequests(transport.channel('rpc'), { clock: time.clock });
    await time.clock.run(0);
    const body = ['numbers/sum', null, 5000, { id: 1, window: 1000 }];
    const call = time.rejection(requests.request('server', body));
    await time.clock.run(10);
    for (const message of messages) transport.channel('rpc/streams').send('server', { id: 1, ...message });
    return call;
  }

  const item = messagePackCodec().encode(1);

  it('cannot fill the memory of a server', async () => {
    const large = new Uint8Array(1 << 20);
    const messages = Array.from({ length: 10 }, (_, n) => ({ n, item: large, raw: true }));
    expect(await send(messages)).toMatchObject({ code: 'overloaded' });
  });

  it.each([
    ['skips an item', 'connection-lost', [{ n: 1, item }]],
    ['reports the wrong item count', 'connection-lost', [{ n: 0, item }, { end: 5 }]],
    ['sends an undecodable item', 'malformed', [{ n: 0, item: new Uint8Array([0xc1]) }]],
    ['sends invalid messages', 'timeout', [{ n: 0, item: 'x' }, { credit: -1 }, { end: 'x' }]],
  ])('gets an error when it %s', async (_, code, messages) => {
    expect(await send(messages)).toMatchObject({ code });
  });
});

describe('an item that is too large for a message', () => {
  async function errorOfSending(): Promise<unknown> {
    const { time } = await scene();
    const transport = time.network.transport('small', { maxMessageBytes: 1000 });
    const { sum } = (await time.client(['server'], { transport })).service(numbers);
    return time.rejection(sum([1, new Uint8Array(2000) as never]));
  }

  it('is refused with an error that names its size, the limit and `maxFrameBytes`', async () => {
    expect(await errorOfSending()).toMatchObject({
      code: 'too-large',
      message: expect.stringMatching(/2000 bytes.*1000.*maxFrameBytes/),
    });
  });

  it('leaves the outcome unknown, since the handler has begun', async () => {
    expect(await errorOfSending()).toMatchObject({ outcome: 'unknown' });
  });
});

it("a server reports an error from closing a stream's source after the caller has left", async () => {
  const mistake = new Error('the cursor cannot be closed');
  const items = { next: () => Promise.resolve({ value: 1 }), return: () => Promise.reject(mistake) };
  const reported: unknown[] = [];
  const onError = (error: unknown, { method: name }: CallContext): void => void reported.push([name, error]);
  const { time, client } = await scene({ count: () => ({ [Symbol.asyncIterator]: () => items }) }, { onError });
  const counted = client.count(0)[Symbol.asyncIterator]();
  await time.settled(counted.next());
  await time.settled(counted.return());
  await time.clock.run(100);
  expect(reported).toEqual([['count', mistake]]);
});
