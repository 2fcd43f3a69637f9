import { once } from 'node:events';
import { gzipSync } from 'node:zlib';
import { describe, expect, it, vi } from 'vitest';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { envelope } from '../../../src/traffic/rpc/envelopes.ts';
import { ConnectCall } from '../../../src/traffic/rpc/http/connect/call.ts';
import { PlainCall } from '../../../src/traffic/rpc/http/plain-call.ts';
import { CallLimit } from '../../../src/traffic/rpc/call-limit.ts';
import { InputQuota, MessageMemory } from '../../../src/traffic/rpc/memory.ts';
import { openBody, scene } from './connect/scene.ts';
import { MemoryCalls } from './grpc/memory-calls.ts';

/** The server's memory budget fits four messages of this size. */
const LARGE = 300_000;

const text = (bytes: unknown): string => 'x'.repeat(Number(bytes) - 2);
const times = <Item>(length: number, make: (index: number) => Item) => Array.from({ length }, (_, i) => make(i));

function setUp(Call: typeof PlainCall | typeof ConnectCall) {
  const clock = new VirtualClock();
  const one = vi.fn(text);
  const report = vi.fn();
  const { server } = scene({ one, down: (bytes) => times(3, () => text(bytes)) }, {}, { clock, log() {} });
  const memory = new MessageMemory(clock, 4 * LARGE);
  const calls = new CallLimit(undefined, server.memory, { single: 0, stream: 0 });
  const settings = { server, prefix: '', maxBodyBytes: LARGE, challenge: 'Bearer', memory, report, calls };
  const send = (name: string, body: unknown, more = {}, signal?: AbortSignal) => {
    const headers = { 'content-type': 'application/json', ...more };
    const init = { method: 'POST', body, headers, signal, duplex: 'half' } as RequestInit;
    return new Call(new Request(`http://api/echo/${name}`, init), settings).run();
  };
  const pass = async (ms = 0) => {
    await new Promise((resolve) => setImmediate(resolve));
    await clock.run(ms);
  };
  const isPending = async (promise: Promise<unknown>) => {
    const settled = vi.fn();
    void promise.then(settled);
    await pass();
    return settled.mock.calls.length === 0;
  };
  const fill = () => Promise.all(times(4, () => send('one', LARGE)));
  return { one, report, memory, send, pass, isPending, fill };
}

const read = async (response: Response | Promise<Response>) => (await response).text();
const ENVELOPES = { 'content-type': 'application/connect+json' };

describe.each([
  {
    name: 'plain HTTP',
    Call: PlainCall,
    frame: (item: string) => Buffer.from(`${item}\n`),
    down: {},
    up: { 'content-type': 'application/x-ndjson' },
    timeout: 'timeout-ms',
  },
  {
    name: 'Connect',
    Call: ConnectCall,
    frame: (item: string) => envelope(0, Buffer.from(item)),
    down: ENVELOPES,
    up: ENVELOPES,
    timeout: 'connect-timeout-ms',
  },
])('$name', ({ Call, frame, down, up, timeout }) => {
  const download = (send: ReturnType<typeof setUp>['send'], more = {}) =>
    read(send('down', frame(String(LARGE)), { ...down, ...more }));

  it.each([
    [256 << 10, false],
    [(256 << 10) + 1, true],
  ])('counts unread responses of %i bytes against the memory budget: %s', async (bytes, counts) => {
    const { send, isPending } = setUp(Call);
    for (let i = 0; i < 5; i++) await send('one', bytes);
    expect(await isPending(download(send))).toBe(counts);
  });

  it('sets Content-Length on a large response', async () => {
    expect((await setUp(Call).send('one', LARGE)).headers.get('content-length')).toBe(String(LARGE));
  });

  it('releases the memory of a response whose client disconnects', async () => {
    const { send, fill, isPending } = setUp(Call);
    const [first] = await fill();
    const waiting = download(send);
    expect(await isPending(waiting)).toBe(true);
    await first!.body!.cancel();
    expect(await isPending(waiting)).toBe(false);
  });

  it('times out a call that is waiting for memory at its deadline', async () => {
    const { send, pass, fill } = setUp(Call);
    await fill();
    const waiting = download(send, { [timeout]: '50' });
    await pass(50);
    expect(await waiting).toMatch(/timeout|deadline_exceeded/);
  });

  it('aborts the response of a stalled reader, but not of a slow reader', async () => {
    const { report, send, pass, fill } = setUp(Call);
    const [slow, stalled] = await fill();
    const waiting = download(send);
    await pass(31_000);
    await slow!.body!.getReader().read();
    await pass(31_000);
    await expect(stalled!.text()).rejects.toMatchObject({ code: 'overloaded' });
    expect((await waiting).length).toBeGreaterThan(3 * LARGE);
    expect(report.mock.calls).toMatchObject([[{ code: 'overloaded' }]]);
  });

  it('delays unary responses beyond four times the memory budget until a client has read', async () => {
    const { send, isPending } = setUp(Call);
    const unread = await Promise.all(times(16, () => send('one', LARGE)));
    const [first, second] = times(2, () => send('one', LARGE));
    expect(await isPending(first!)).toBe(true);
    await read(unread[0]!);
    expect([await isPending(first!), await isPending(second!)]).toEqual([false, true]);
    expect(await Promise.all([first!, second!].map(read))).toEqual(times(2, () => `"${text(LARGE)}"`));
  });

  it('delays new calls to a method while its responses that wait for memory add up to the whole budget', async () => {
    const { one, send, pass } = setUp(Call);
    const unread = await Promise.all(times(16, () => send('one', LARGE)));
    const delayed = times(4, () => send('one', LARGE));
    await pass();
    const later = times(3, () => send('one', LARGE));
    await pass(1000);
    expect(one).toHaveBeenCalledTimes(20);
    const bodies = await Promise.all([...unread, ...delayed, ...later].map(read));
    expect(bodies.map(({ length }) => length)).toEqual(times(23, () => LARGE));
  });

  it('serves a method again once one of its delayed responses has timed out', async () => {
    const { send, pass } = setUp(Call);
    await Promise.all(times(16, () => send('one', LARGE)));
    const [delayed] = times(4, (index) => send('one', LARGE, index === 0 ? { [timeout]: '50' } : {}));
    await pass(50);
    expect((await delayed!).headers.get('quorate-error')).toBe('timeout; unknown');
    expect(await read(send('one', 3))).toBe('"x"');
  });

  it('drops an unread response only after another response has waited 15 seconds for memory', async () => {
    const { report, send, pass } = setUp(Call);
    await Promise.all(times(16, () => send('one', LARGE)));
    await pass(30_000);
    const delayed = send('one', LARGE);
    await pass(15_000);
    expect(report).not.toHaveBeenCalled();
    await pass(1000);
    expect(await read(delayed)).toHaveLength(LARGE);
  });

  it('drops a delayed response whose value the handler has since reused', async () => {
    const { one, send, pass } = setUp(Call);
    const unread = await Promise.all(times(16, () => send('one', LARGE)));
    const shared = { user: 'ann', text: text(LARGE) };
    one.mockReturnValueOnce(shared as never);
    const delayed = send('one', 0);
    await pass();
    shared.user = 'bob';
    await read(unread[0]!);
    expect((await delayed).headers.get('quorate-error')).toBe('overloaded; unknown');
    expect(await read(send('one', LARGE))).toHaveLength(LARGE);
  });

  it('delays large stream items while memory is full, but not small items', async () => {
    const { send, isPending } = setUp(Call);
    const watch = (bytes: number) => send('down', frame(String(bytes)), down);
    const unread = await Promise.all(times(4, () => watch(LARGE)));
    const large = read(watch(LARGE));
    expect([await isPending(large), await isPending(read(watch(65_000)))]).toEqual([true, false]);
    for (const body of await Promise.all([large, ...unread.map(read)]))
      expect(body.split(`"${text(LARGE)}"`)).toHaveLength(4);
  });

  it('finishes a partly sent item before sending an error', async () => {
    const { send, pass } = setUp(Call);
    const response = await send('down', frame(String(LARGE)), { ...down, [timeout]: '50' });
    await pass(50);
    expect((await read(response)).split(`"${text(LARGE)}"`)[1]).toContain('"error"');
  });

  it('aborts a stalled upload to free memory for a large stream item', async () => {
    const { send, pass, isPending } = setUp(Call);
    const item = frame('1'.padEnd(LARGE));
    const [first] = times(5, () => send('up', openBody(item.subarray(0, 250_000)).body, up));
    await pass();
    const large = send('both', openBody(item.subarray(0, 70_000), item.subarray(70_000)).body, up);
    const echoed = large.then(({ body }) => body!.getReader().read());
    expect([await isPending(echoed), await isPending(send('up', frame('1'), up))]).toEqual([true, false]);
    await pass(6000);
    expect(await isPending(echoed)).toBe(false);
    expect(await read(first!)).toContain('made no progress');
  });
});

describe('a compressed message', () => {
  it('waits for memory only if it is large once decompressed', async () => {
    const { one, memory, send } = setUp(ConnectCall);
    const others = times(4, () => new InputQuota(memory, {}, () => {}));
    for (const room of others) await room.growTo(LARGE);
    const post = (bytes: number) => send('one', gzipSync('3'.padEnd(bytes)), { 'content-encoding': 'gzip' });
    const large = times(3, () => post(65_537));
    for (let i = 0; i < 3; i++) await post(65_535);
    expect(one).toHaveBeenCalledTimes(3);
    others[0]!.release();
    expect(await Promise.all(large.map(read))).toEqual(['"x"', '"x"', '"x"']);
  });

  it('is read in full even if its last gzip member declares a small size', async () => {
    const members = Buffer.concat([gzipSync('3'.padEnd(70_000)), gzipSync(' ')]);
    const call = new MemoryCalls(new VirtualClock()).open('get', 'a', { 'grpc-encoding': 'gzip' }).readAll();
    call.push(envelope(1, members));
    call.push(null);
    await once(call, 'finish');
    expect(call.status).toBe('0');
  });
});

it('a large response is not corrupted when its codec reuses one buffer', async () => {
  const buffer = Buffer.alloc(LARGE);
  const codec = { encode: (value: unknown) => buffer.fill(Number(value)), decode: (bytes: Uint8Array) => bytes[0] };
  const { send } = scene({}, {}, { codecs: [{ type: 'a/b', of: () => ({ input: codec, output: codec }) }] });
  const responses = await Promise.all(['a', 'b', 'c'].map((body) => send('echo/one', body, { 'content-type': 'a/b' })));
  expect((await Promise.all(responses.map(read))).map((body) => body.at(-1))).toEqual(['a', 'b', 'c']);
});
