import { AsyncLocalStorage } from 'node:async_hooks';
import nodeCrypto, { pbkdf2, pbkdf2Sync, randomFill, randomFillSync, randomUUIDv7 } from 'node:crypto';
import { once } from 'node:events';
import { write } from 'node:fs';
import { stat } from 'node:fs/promises';
import { ServerResponse, type IncomingMessage } from 'node:http';
import { syncBuiltinESMExports } from 'node:module';
import { connect, createServer, type AddressInfo } from 'node:net';
import { uptime } from 'node:os';
// eslint-disable-next-line no-restricted-imports -- they are virtual here
import { scheduler, setImmediate as turn, setInterval as every, setTimeout as delay } from 'node:timers/promises';
import util, { promisify } from 'node:util';
import { runInThisContext } from 'node:vm';
import { gzip, gzipSync } from 'node:zlib';
import { exploreFaults, openTestApp } from 'quorate/app/testing';
import { describe, expect, it, onTestFinished, vi } from 'vitest';

// `@types/node` lacks these two.
const newerUtil = util as unknown as Record<'debounce' | 'throttle', (...args: unknown[]) => () => Promise<void>>;
const singleMember = { members: 1 };
const { setTimeout: realTimer, setImmediate: realImmediate } = globalThis;
const copiedSleep = promisify(realTimer);

it('all timers and clocks of the platform are virtual', async () => {
  await using world = await openTestApp(singleMember);
  const waits = [
    () => delay(300),
    () => scheduler.wait(300),
    () => promisify(globalThis.setTimeout)(300),
    () => copiedSleep(300),
    () => newerUtil.debounce(() => {}, 300)(),
    () => once(AbortSignal.timeout(300), 'abort'),
    () => expect(delay(900, 0, { signal: AbortSignal.timeout(300) })).rejects.toMatchObject({ name: 'AbortError' }),
    async (count = 0) => {
      for await (const _ of every(100)) if (++count === 3) break;
    },
    async (count = 0) => {
      const timer = globalThis.setInterval(() => ++count === 3 && clearInterval(+timer), 50);
      await delay(300);
      expect(count).toBe(3);
    },
  ];
  const read = () => [Date.now(), +new Date(), performance.now(), Number(process.hrtime.bigint()) / 1e6];
  await world.runOn('a', async () => {
    for (const wait of waits) {
      const before = read();
      await wait();
      expect(read().map((time, at) => Math.round(time - before[at]!))).toEqual([300, 300, 300, 300]);
    }
    for (const end = Date.now() + 1; Date.now() < end;) await turn();
  });
  world.setClockOffset('a', 5000);
  expect((await world.runOn('a', () => Date.now())) - Date.now()).toBe(5000);
});

const DAY_MS = 86_400_000;
const utcMs = (time: Temporal.PlainDateTime | Temporal.PlainDate) => time.toZonedDateTime('UTC').epochMilliseconds;

it.each<[string, () => number]>([
  ['Temporal.Now.instant', () => Temporal.Now.instant().epochMilliseconds],
  ['Temporal.Now.zonedDateTimeISO', () => Temporal.Now.zonedDateTimeISO().epochMilliseconds],
  ['Temporal.Now.plainDateTimeISO', () => utcMs(Temporal.Now.plainDateTimeISO('+01:00')) - 3_600_000],
  ['Temporal.Now.plainDateISO', () => utcMs(Temporal.Now.plainDateISO('UTC')) + (Date.now() % DAY_MS)],
  [
    'Temporal.Now.plainTimeISO',
    () => utcMs(Temporal.Now.plainDateISO('UTC').toPlainDateTime(Temporal.Now.plainTimeISO('UTC'))),
  ],
  ['randomUUIDv7', () => Number.parseInt(randomUUIDv7().replace('-', '').slice(0, 12), 16)],
])('`%s` follows the wall clock of its simulated process', async (_, read) => {
  await using world = await openTestApp(singleMember);
  world.setClockOffset('a', 5000);
  await world.advance(DAY_MS);
  expect(await world.runOn('a', () => read() - Date.now())).toBe(0);
});

it.each<[string, () => number]>([
  ['os.uptime', () => uptime() * 1000],
  ['process.uptime', () => process.uptime() * 1000],
  ['performance.mark', () => performance.mark('now').startTime],
  ['performance.measure', () => performance.measure('all').duration],
  ['performance.measure from a mark', () => performance.measure('all', 'origin').duration],
  ['performance.measure with options', () => performance.measure('all', { start: 0, detail: 1 }).duration],
])('%s follows the monotonic clock of a test app', async (_, read) => {
  await using world = await openTestApp(singleMember);
  performance.mark('origin', { startTime: 0 });
  await world.advance(DAY_MS);
  expect(await world.runOn('a', () => read() - performance.now())).toBeCloseTo(0);
});

it('`performance.timeOrigin` is the virtual start of a test app, even after a clock is set', async () => {
  await using world = await openTestApp(singleMember);
  world.setClockOffset('a', 5000);
  await world.advance(DAY_MS);
  expect(await world.runOn('a', () => performance.timeOrigin)).toBe(Date.now() - Math.floor(performance.now()));
});

it('`performance.measure` in a test app keeps an end that its caller gives', async () => {
  await using _ = await openTestApp(singleMember);
  performance.mark('first', { startTime: 2 });
  performance.mark('last', { startTime: 9 });
  const measures = [
    performance.measure('span', 'first', 'last'),
    performance.measure('span', { start: 'first', end: 9 }),
    performance.measure('span', { start: 'first', duration: 7 }),
  ];
  expect(measures.map(({ duration }) => duration)).toEqual([7, 7, 7]);
});

it.each<[string, () => unknown]>([
  ['Math.random', () => Math.random()],
  ['getRandomValues', () => nodeCrypto.getRandomValues(new Uint8Array(8))],
  ['randomBytes', () => nodeCrypto.randomBytes(8)],
  ['pseudoRandomBytes', () => nodeCrypto.pseudoRandomBytes(8)],
  ['randomInt', () => nodeCrypto.randomInt(2 ** 32)],
  ['randomFill', () => promisify(randomFill)(new Uint8Array(8))],
  ['randomUUID', () => crypto.randomUUID()],
  ['randomUUIDv7', () => randomUUIDv7()],
])('the seed of a test app determines the result of `%s`', async (_, draw) => {
  const drawWith = async (seed: number) => {
    await using world = await openTestApp({ ...singleMember, seed });
    return await world.runOn('a', draw);
  };
  const first = await drawWith(1);
  expect(await drawWith(2)).not.toEqual(first);
  expect(await drawWith(1)).toEqual(first);
});

it('`randomUUIDv7` in a test app returns a UUID of version 7', async () => {
  await using _ = await openTestApp(singleMember);
  expect(randomUUIDv7()).toMatch(/^[\da-f]{8}-[\da-f]{4}-7[\da-f]{3}-[89ab][\da-f]{3}-[\da-f]{12}$/);
});

it.each<[string, () => unknown]>([
  ['util.throttle', () => newerUtil.throttle(() => {}, 1, 1000)],
  ['Atomics.waitAsync', () => Atomics.waitAsync(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)],
])('`openTestApp` rejects with `not-deterministic` when a program calls `%s`', async (name, main) => {
  await expect(openTestApp(singleMember, main)).rejects.toMatchObject({
    code: 'not-deterministic',
    message: expect.stringContaining(`a uses the real clock (${name})`),
  });
});

it('a saved clock function is real after its test app closes, even in the context of a simulated process', async () => {
  const world = await openTestApp(singleMember);
  const { now } = Date;
  const inProcess = await world.runOn('a', () => AsyncLocalStorage.snapshot());
  await world.close();
  const before = Date.now();
  expect(inProcess(now)).toBeGreaterThanOrEqual(before);
});

it('timers keep their async context, and globals are restored when the last test app closes', async () => {
  const clocks = () => [Date, Date.now, Temporal.Now.instant, performance.now, performance.timeOrigin];
  const globals = () => [...clocks(), Math.random, nodeCrypto.pseudoRandomBytes, delay, fetch, globalThis.setTimeout];
  const real = globals();
  const first = await openTestApp(singleMember);
  await (await openTestApp(singleMember)).close();
  expect(new Date().toISOString()).toMatch(/^2025-01-01/);
  const own = new AsyncLocalStorage();
  expect(await own.run(7, () => new Promise((resolve) => setImmediate(() => resolve(own.getStore()))))).toBe(7);
  await first.close();
  expect(globals()).toEqual(real);
});

it.each<[string, () => unknown]>([
  ['the file system', () => stat('.')],
  ['fetch', () => fetch('data:,').catch(() => {})],
  ['the thread pool', () => promisify(gzip)('a')],
])('`openTestApp` rejects with `not-deterministic` when a program does real I/O through %s', async (name, main) => {
  await expect(openTestApp(singleMember, main)).rejects.toMatchObject({
    code: 'not-deterministic',
    message: expect.stringContaining(`a uses real I/O (${name})`),
    stack: expect.stringContaining('platform.test'),
  });
});

it('a test app detects a write to a real socket that was opened before the app started', async () => {
  const server = createServer((peer) => peer.resume()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  onTestFinished(() => void socket.end(() => server.close()));
  await once(socket, 'connect');
  await expect(openTestApp(singleMember, () => socket.write('x'))).rejects.toThrow('real I/O (a socket)');
});

it("a test app allows synchronous zlib and crypto calls, and pauses its clock during the test's I/O", async () => {
  await using world = await openTestApp(singleMember, () => gzipSync(pbkdf2Sync('a', 'b', 1, 8, 'sha1')));
  await world.client().store.put('key', 'value');
  const before = Date.now();
  await stat('.');
  expect(Date.now()).toBe(before);
});

it("a test app works under vitest's fake timers, and respects a later `useRealTimers`", async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  await using world = await openTestApp(singleMember);
  await world.runOn('a', () => new Promise((resolve) => globalThis.setTimeout(resolve, 2000)));
  vi.useRealTimers();
  await world.advance(3000);
  await world.close();
  expect(globalThis.setTimeout).toBe(realTimer);
});

it("real I/O in a handler rejects a client's pending call", async () => {
  const warnings: string[] = [];
  const world = await openTestApp(
    { ...singleMember, onError() {}, log: (_, text) => void warnings.push(text) },
    ({ jobs }) => jobs.queue('q').work(() => fetch('data:,')),
  );
  const queue = world.client().jobs.queue('q');
  const { id } = await queue.add(1, { delayMs: 100 });
  const failure = await queue.result(id, { timeoutMs: 5000 }).catch((error: unknown) => error);
  await expect(world.close()).rejects.toMatchObject({ code: 'not-deterministic' });
  expect(failure).toMatchObject({ code: 'closed' });
  expect(warnings).toContainEqual(expect.stringContaining('because a failed: a uses real I/O'));
});

it('Intl.DateTimeFormat reads the virtual clock, unless it gets a date', async () => {
  const years = new Intl.DateTimeFormat('en', { year: 'numeric', timeZone: 'UTC' });
  const read = () => [years.format(), years.formatToParts()[0]!.value, years.format(0)];
  const real = read();
  const world = await openTestApp(singleMember);
  const virtual = read();
  await world.close();
  expect([virtual, read()]).toEqual([['2025', '2025', '1970'], real]);
});

it('a test app clears timers created through saved references to the real timer functions', async () => {
  await using world = await openTestApp(singleMember);
  const fired: string[] = [];
  const start = (name: string) =>
    [realTimer(() => fired.push(name), 5), realImmediate(() => fired.push(name))] as const;
  await world.runOn('a', async () => {
    start('kept');
    const [timeout, immediate] = await Promise.resolve(start('cleared'));
    clearTimeout(timeout);
    clearImmediate(immediate);
    await delay(10);
  });
  expect(fired).toEqual(['kept', 'kept']);
});

it.each<[string, () => unknown]>([
  ['an HTTP response in memory', () => new ServerResponse({ method: 'GET' } as IncomingMessage).writeHead(200)],
  ['a write to standard output', () => promisify(write)(1, '')],
])('a test app does not report %s as real I/O', async (_, main) => {
  await expect((await openTestApp(singleMember, main)).close()).resolves.toBeUndefined();
});

it('async crypto calls complete in call order, within one virtual millisecond', async () => {
  await using world = await openTestApp(singleMember);
  const events: string[] = [];
  await world.runOn('a', () =>
    Promise.all([
      delay(1).then(() => events.push('timer')),
      crypto.subtle.digest('SHA-256', new Uint8Array(2 ** 22)).then(() => events.push('slow')),
      crypto.subtle.digest('unknown', new Uint8Array(1)).catch(() => events.push('failed')),
      promisify(pbkdf2)('a', 'b', 1, 8, 'sha1').then(() => events.push('quick')),
    ]),
  );
  expect(events).toEqual(['slow', 'failed', 'quick', 'timer']);
});

it.each([
  ['other/index.js', '(fill) => fill(new Uint16Array(4), 1, 2).join()'],
  [
    'nanoid/index.js',
    `let pool, at;
    (fill) => {
      if (!pool || pool.length < 8) [pool, at] = [fill(Buffer.alloc(1024)), 0];
      return pool.toString('hex', at, (at += 8));
    }`,
  ],
  [
    'uuid/v7.js',
    `const state = {};
    (fill) => {
      const [random] = fill(new Uint32Array(4));
      state.msecs ??= -Infinity;
      if (Date.now() > state.msecs) [state.msecs, state.seq] = [Date.now(), random];
      return state.seq++;
    }`,
  ],
])('an id generator modelled on %s returns the same ids for the same seed', async (file, source) => {
  const next = runInThisContext(`{${source}}`, `/node_modules/${file}`) as (fill: unknown) => unknown;
  const idOf = async (seed: number) => {
    await using world = await openTestApp({ ...singleMember, seed });
    return await world.runOn('a', () => next(randomFillSync));
  };
  const first = await idOf(1);
  expect(await idOf(2)).not.toBe(first);
  expect(await idOf(1)).toBe(first);
});

const endless = async () => (await openTestApp(singleMember, () => globalThis.setInterval(() => {}, 1))).advance(1e12);

describe.each([
  ['a test app', endless],
  ['exploreFaults', () => exploreFaults(endless)],
])('a timeout in %s', (_, test) => {
  // eslint-disable-next-line no-restricted-properties -- it runs, and its timeout is what is tested
  it.fails('ends the test', test, 50);
  it('restores the real timers for the next test', () => expect(globalThis.setTimeout).toBe(realTimer));
});

it('`randomFillSync` in a test app fills only the given range of elements', async () => {
  await using world = await openTestApp({ ...singleMember, seed: 1 });
  const words = await world.runOn('a', () => [...randomFillSync(new Uint32Array(4), 1, 2)]);
  expect(words.map((word) => word !== 0)).toEqual([false, true, true, false]);
});

it('`Temporal.Now` in a test app uses the time zone of the system by default', async () => {
  const spy = vi.spyOn(Temporal.Now, 'timeZoneId').mockReturnValue('Asia/Tokyo');
  onTestFinished(() => spy.mockRestore());
  await using _ = await openTestApp(singleMember);
  expect(Temporal.Now.zonedDateTimeISO().timeZoneId).toBe('Asia/Tokyo');
});

it.each(['plainDateISO', 'plainTimeISO'] as const)(
  '`Temporal.Now.%s` in a test app uses the given time zone',
  async (name) => {
    await using _ = await openTestApp(singleMember);
    expect(Temporal.Now[name]('+13:00').toString()).not.toBe(Temporal.Now[name]('-12:00').toString());
  },
);

it.each(['mark', 'measure'] as const)('`performance.%s` in a test app keeps its `detail`', async (name) => {
  await using _ = await openTestApp(singleMember);
  const options = { start: 0, detail: 7 };
  expect(performance[name]('entry', options).detail).toBe(7);
});

it('a test app does not add a function that the runtime lacks', async () => {
  const throttle = Object.getOwnPropertyDescriptor(util, 'throttle')!;
  Reflect.deleteProperty(util, 'throttle');
  onTestFinished(() => {
    Object.defineProperty(util, 'throttle', throttle);
    syncBuiltinESMExports();
  });
  await using _ = await openTestApp(singleMember);
  expect('throttle' in util).toBe(false);
});
