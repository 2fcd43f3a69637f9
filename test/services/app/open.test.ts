import { readdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { openApp, type AppOptions } from '../../../src/entries/app.ts';
import { counter, defineState } from '../../../src/entries/state.ts';
import { partsOf } from '../../../src/services/app/create-app.ts';
import { readAppUrl } from '../../../src/services/app/node/location.ts';
import { VirtualClock } from '../../../src/tools/testing/virtual-clock.ts';
import { freePorts } from '../../e2e/process/free-ports.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { expectSharedParts, expectSharedSagas, RULE, SAGA_OPTIONS } from './all-parts.ts';

const state = defineState({ stock: counter() }, { restock: ({ stock }, count: number) => stock.add(count) });
const SECRET = 'sixteen-bytes-or-more';
const HOUR_MS = 3_600_000;

describe('readAppUrl', () => {
  it.each([
    ['memory:\n', { engine: 'memory' }],
    ['sqlite://app.db?prefix=shop', { engine: 'sql', url: 'sqlite:app.db', prefix: 'shop' }],
    ['sqlite:///data/app.db', { url: 'sqlite:/data/app.db' }],
    ['postgresql://one/db?prefix=shop&own=1&tls=true', { engine: 'sql', url: 'postgresql://one/db?own=1', tls: {} }],
    ['rediss+cluster://one,two?prefix=shop:', { engine: 'redis', prefix: 'shop:' }],
    [
      'quorate://a=one:1,b=[::1]:2,c=one:3/?cluster=shop&secret=s',
      { members: { a: 'one:1', b: '[::1]:2', c: 'one:3' }, cluster: 'shop', secret: 's' },
    ],
  ])('parses %j', async (url, expected) => {
    expect(await readAppUrl(url)).toMatchObject(expected);
  });

  it.each([
    [undefined, 'set that variable'],
    [new URL('postgres://me:hidden@one'), 'url.href'],
    ['', 'found an empty string'],
    ['etcd://me:hidden@one', 'found etcd://'],
    ['memory:one', 'must be like memory:'],
    ['sqlite:', 'sqlite:./app.db'],
    ['sqlite:a.db?mode=ro', 'only the parameter prefix'],
    ['sqlite:a.db?prefix=A', 'small letters'],
    [`mysql://one?prefix=${'a'.repeat(25)}`, 'up to 24'],
    ['quorate://a=one:1,two:2', 'member 2 in the URL must be ID=HOST:PORT'],
    ['quorate://a=one:1&secret=hidden/x', 'write ? there'],
    ['quorate://a=one', 'host:port'],
    ['quorate://a=one:1,a=one:2', 'repeats'],
    ['quorate://a=one:1,b=one:1', 'repeats'],
    ['quorate://:hidden@a=one:1', 'secret-file'],
    ['quorate://a=one:1/shop', '?cluster='],
    ['quorate://a=one:1?secert=hidden', 'found secert'],
  ])('rejects %j without revealing a secret', async (url, message) => {
    const reading = readAppUrl(url);
    await expect(reading).rejects.toMatchObject({ code: 'invalid-option', message: expect.stringContaining(message) });
    await expect(reading).rejects.not.toThrow('hidden');
  });
});

describe('the parts of an app', () => {
  it.each([undefined, state])('all parts work together in memory (%#)', async (state) => {
    await using app = await openApp('memory:', { ...SAGA_OPTIONS, state } as AppOptions);
    await expectSharedParts(app, app);
    await expectSharedSagas(app, app);
    expect(Object.keys(app.state ?? {})).toEqual(state ? ['restock'] : []);
  });

  it('apps on the same SQLite file share all parts, unless their prefixes differ', async () => {
    const url = `sqlite:${await temporaryDirectory()}/app.db`;
    await using one = await openApp(url, SAGA_OPTIONS);
    await using other = await openApp(url);
    await expectSharedParts(one, other);
    await expectSharedSagas(one, other);
    await one.store.put('k', 'v');
    await using apart = await openApp(`${url}?prefix=apart`);
    expect([await apart.jobs.queues(), await apart.streams.streams()]).toEqual([[], []]);
    expect(await apart.store.get('k')).toBeFalsy();
    expect(await apart.rateLimiter('orders', RULE).allow('ann')).toBe(true);
    await expect(apart.sagas.result('t1')).rejects.toMatchObject({ code: 'unknown-transaction' });
  });

  it('a client that has the secret and cluster name in its URL shares all parts with a member', async () => {
    const directory = await temporaryDirectory();
    await writeFile(join(directory, 'secret'), `${SECRET}\n`);
    const url = `quorate://a=127.0.0.1:${(await freePorts(1))[0]}`;
    const options = { ...SAGA_OPTIONS, id: 'a', directory: join(directory, 'a'), secret: SECRET, cluster: 'shop' };
    await using member = await openApp(url, options);
    await using client = await openApp(`${url}?cluster=shop&secret-file=${directory}/secret`);
    await expectSharedParts(member, client);
    await expectSharedSagas(member, client);
    expect([member.state, client.member]).toEqual([undefined, undefined]);
  });

  it('jobs and stream records are retried through a one-hour outage, even with minimal backoff', async () => {
    const clock = new VirtualClock();
    const app = await openApp('memory:', { clock, random: () => 0, pollMs: HOUR_MS, onError() {} });
    const endsAt = clock.now() + HOUR_MS;
    const done: string[] = [];
    const afterOutage = (name: string) => () =>
      clock.now() < endsAt ? Promise.reject(new Error('down')) : void done.push(name);
    app.jobs.queue('mails').work(afterOutage('job'), { ttlMs: HOUR_MS });
    app.streams.stream('sales').consume('mail', afterOutage('record'), { ttlMs: HOUR_MS });
    await Promise.all([
      app.jobs.queue('mails').add(1),
      app.streams.stream('sales').append({ data: 1 }),
      clock.run(1.1 * HOUR_MS),
    ]);
    expect(done.sort()).toEqual(['job', 'record']);
    await Promise.all([app.close(), clock.run(1000)]);
  });

  it('parts stay usable by a running handler during close, and reject calls afterwards', async () => {
    const app = await openApp('memory:', { stopOnSignals: true });
    const listeners = process.listenerCount('SIGTERM');
    let appended = 0;
    await app.jobs.queue('q').add(1);
    await new Promise((closed) =>
      app.jobs.queue('q').work(async () => {
        closed(app.close());
        for (; appended < 3; appended++) await app.streams.stream('s').append({ data: appended });
      }),
    );
    expect([appended, process.listenerCount('SIGTERM')]).toEqual([3, listeners - 1]);
    for (const call of [() => app.ready(), () => app.jobs.queues(), () => app.streams.streams(), async () => app.sagas])
      await expect(call()).rejects.toMatchObject({ code: 'closed' });
  });

  it('spreading an app does not start the saga coordinator', async () => {
    await using app = await openApp('memory:');
    expect([{ ...app }.sagas, partsOf(app)!.coordinator]).toEqual([undefined, undefined]);
  });

  it('listens for SIGTERM by default, until it is closed', async () => {
    const before = process.listenerCount('SIGTERM');
    const app = await openApp('memory:');
    const during = process.listenerCount('SIGTERM');
    await app.close();
    expect([during, process.listenerCount('SIGTERM')]).toEqual([before + 1, before]);
  });

  it('a rate limiter in memory keeps the debt of an idle key for several windows', async () => {
    const clock = new VirtualClock();
    await using app = await openApp('memory:', { clock });
    const limiter = app.rateLimiter('a', { limit: 3, windowMs: 3000 });
    await Promise.all([limiter.charge('k', 30), clock.run(4000)]);
    for (let i = 0; i < 4; i++) await Promise.all([limiter.allow('other'), clock.run(4000)]);
    const [{ resetMs }] = await Promise.all([limiter.look('k'), clock.run(1)]);
    expect(resetMs).toBe(10_000);
  });

  it('`rateLimiter()` returns one limiter per name and rule, whose tokens refill over time', async () => {
    const clock = new VirtualClock();
    await using app = await openApp('memory:', { clock });
    const limiter = app.rateLimiter('a', { limit: 3, windowMs: 3000 });
    expect(app.rateLimiter('a', { windowMs: 3000, limit: 3 })).toBe(limiter);
    expect(app.rateLimiter('a', { limit: 4, windowMs: 3000 })).not.toBe(limiter);
    expect(() => app.rateLimiter(undefined as never, RULE)).toThrow('the name of the limiter');
    await Promise.all([limiter.allow('k', 3), clock.run(2500)]);
    const [{ remaining }] = await Promise.all([limiter.look('k'), clock.run(1)]);
    expect(remaining).toBe(2);
  });
});

it.each<[string, object, string]>([
  ['sqlite:DIR/a.db', { state }, 'on sqlite cannot take the option state'],
  ['sqlite:DIR/a.db', { encryption: {} }, 'option encryption'],
  ['sqlite:DIR/a.db', { tls: true }, 'tls=true'],
  ['sqlite:DIR/a.db', { poolSize: 3 }, 'poolSize is 3'],
  ['sqlite:DIR/missing/a.db', {}, 'create its directory'],
  ['redis://HOST', { state }, 'option state'],
  ['quorate://a=HOST', { id: 'b' }, 'a member in the URL (a)'],
  ['quorate://a=HOST', { id: 'a', directory: undefined }, 'directory is undefined'],
  ['quorate://a=HOST?tls=true', { id: 'a' }, 'add ca-file'],
  ['quorate://a=HOST', { statefulSet: { pod: 'no ordinal' } }, 'statefulSet.pod'],
])('openApp refuses %s with options %#, and creates nothing', async (form, options, message) => {
  const directory = await temporaryDirectory();
  const url = form.replace('HOST', `127.0.0.1:${(await freePorts(1))[0]}`).replace('DIR', directory);
  await expect(openApp(url, { directory, ...options })).rejects.toThrow(message);
  expect(await readdir(directory)).toEqual([]);
});

it('a cluster URL cannot have both `secret` and `secret-file`', async () => {
  const file = join(await temporaryDirectory(), 'secret');
  await writeFile(file, SECRET);
  const reading = readAppUrl(`quorate://a=one:1?secret=${SECRET}&secret-file=${file}`);
  await expect(reading).rejects.toMatchObject({ code: 'invalid-option' });
});

it('`secret-file` in a URL drops the whitespace around the secret', async () => {
  const file = `${await temporaryDirectory()}/secret`;
  await writeFile(file, ` ${SECRET} \n`);
  expect(await readAppUrl(`quorate://a=one:1?secret-file=${file}`)).toMatchObject({ secret: SECRET });
});
