import { spawnSync } from 'node:child_process';
import { Redis } from 'ioredis';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ScriptClient } from '../../../../src/engines/redis/script-client.ts';
import type { Stream, StreamOptions, Streams } from '../../../../src/entries/stream.ts';
import { connectRedisStreams, type RedisStreamsOptions } from '../../../../src/entries/stream/redis.ts';
import { MAX_PAGE_BYTES, recordBytes } from '../../../../src/services/stream/engine.ts';
import { isThorough } from '../../../support/budget.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startRedis, startRedisCluster, startSentinels, untilReplicated } from '../../../support/servers/redis.ts';
import { writeTlsFiles } from '../../../support/servers/tls-files.ts';
import { bundledForTests } from '../../../e2e/process/bundle.ts';
import { freePorts } from '../../../e2e/process/free-ports.ts';
import { until } from '../../../support/until.ts';

const [META, RECORDS] = ['quorate:stream:s', 'quorate:stream:s:0'];
const program = bundledForTests(['test/services/stream/redis/one-record.ts']);

/** Connects with polling effectively disabled, so that readers depend on notifications. */
async function open(url: string, more: Partial<RedisStreamsOptions> = {}): Promise<Streams> {
  const streams = await connectRedisStreams({ url, pollMs: 3_600_000, log: () => {}, ...more });
  onTestFinished(() => streams.close());
  return streams;
}

async function start(options: StreamOptions = {}, ...config: readonly string[]) {
  const server = await startRedis(...config);
  onTestFinished(() => server.stop());
  const url = `redis://127.0.0.1:${server.port}`;
  const streams = await open(url);
  const stream = streams.stream('s', options);
  /** Counts how often the server runs `command` during `action`. */
  const count = async (command: string, action: () => Promise<unknown>): Promise<number> => {
    await server.call('CONFIG', 'RESETSTAT');
    await action();
    const stats = String(await server.call('INFO', 'commandstats'));
    return Number(new RegExp(`cmdstat_${command}:calls=(\\d+)`).exec(stats)?.[1] ?? 0);
  };
  return { server, url, streams, engine: streams.engine, stream, count };
}

async function dataOf(records: AsyncIterable<{ readonly data: unknown }>): Promise<unknown[]> {
  const all = [];
  for await (const { data } of records) all.push(data);
  return all;
}

/** Records of one key, whose data counts from 0. */
const drafts = (length: number, key = 'k') => Array.from({ length }, (_, data) => ({ key, data }));

async function fill(stream: Stream, thousands: number, key = 'k'): Promise<void> {
  await Promise.all(Array.from({ length: thousands }, () => stream.append(drafts(1000, key))));
}

/**
 * Starts a consumer on a separate client. Returns a function that appends a record and waits until the group has
 * committed it.
 */
async function startConsumer(url: string): Promise<() => Promise<void>> {
  (await open(url)).stream('s').consume('g', () => {});
  const streams = await open(url);
  const stream = streams.stream('s');
  return async () => {
    await stream.append({ data: 1 });
    const info = await stream.status();
    await until(async () => (await streams.engine.groups.get(info, 'g')).partitions[0]!.offset === info.bounds[0]!.end);
  };
}

/** Spies on the plain `XRANGE` of a long page. `action` runs between the script call and the first such command. */
function spyOnRange(action: () => Promise<unknown> = async () => {}) {
  const range = vi.spyOn(ScriptClient.prototype, 'range');
  onTestFinished(() => range.mockRestore());
  return range.mockImplementationOnce(async function (this: ScriptClient, ...args) {
    await action();
    return this.range(...args);
  });
}

describe.runIf(isInstalled('redis'))('streams on Redis', () => {
  it.each([
    [['appendonly yes', 'maxmemory 100mb', 'maxmemory-policy volatile-lru'], []],
    [['rename-command CONFIG ""'], [/appendonly no/]],
  ])('with server config %j, logs the warnings %s', async (config, patterns) => {
    const { url } = await start({}, ...config);
    const warnings: string[] = [];
    await open(url, { log: (_level, message) => void warnings.push(message) });
    expect(warnings).toEqual(patterns.map((pattern): unknown => expect.stringMatching(pattern)));
  });

  it('refuses new records on a server that may evict them', async () => {
    const { stream } = await start({}, 'appendonly yes', 'maxmemory 100mb', 'maxmemory-policy allkeys-lru');
    await expect(stream.append({ data: 1 })).rejects.toMatchObject({ code: 'wrong-server' });
  });

  it('stores records in the layout that the guide documents', async () => {
    const { server, stream } = await start({ versioned: true });
    await stream.append({ id: 'a', key: 'ada', data: { total: 12 }, headers: { by: 'web' } });
    const time: unknown = expect.stringMatching(/^\d{13}$/);
    const fields = { time, bytes: '61', id: 'a', key: 'ada', version: '1', headers: '{"by":"web"}' };
    expect(await server.call('XRANGE', RECORDS, '-', '+')).toEqual([
      ['0-61', [...Object.entries(fields).flat(), 'data', '{"total":12}']],
    ]);
    expect(await server.call('HMGET', META, 'format', '0 key ada', '0 1 ada')).toEqual(['1', '1', '0-61 61']);
    await server.call('HSET', META, 'format', '2');
    await expect(stream.status()).rejects.toMatchObject({ code: 'unknown-format' });
  });

  it('sends all appends from the same tick in one script call', async () => {
    const { stream, count } = await start({ partitions: 8 });
    await stream.status();
    expect(await count('evalsha', () => Promise.all(drafts(64).map(({ data }) => stream.append({ data }))))).toBe(1);
  });

  it.each([
    [['XTRIM', RECORDS, 'MAXLEN', 2], [3, 4], false],
    [['XTRIM', RECORDS, 'MAXLEN', 2], [3, 4], true],
    [['XTRIM', RECORDS, 'MAXLEN', 0], [], false],
    [['DEL', RECORDS], [], false],
    [['DEL', RECORDS], [], true],
  ] as const)(
    'fails a lagging reader with `trimmed` after a manual %j',
    async ([command, ...args], left, versioned) => {
      const { server, engine, stream } = await start({ versioned });
      const { position } = await stream.append(drafts(1));
      await stream.append(drafts(5).slice(1));
      const info = await stream.status();
      const bytes = (info.bounds[0]!.bytes! / 5) * left.length;
      await server.call(command, ...args);
      expect(await engine.bounds(info)).toEqual([{ start: 5 - left.length, end: 5, bytes }]);
      await expect(dataOf(stream.read({ from: position }))).rejects.toMatchObject({ code: 'trimmed' });
      await stream.append({ key: 'k', data: 5 });
      if (versioned) await stream.erase('other');
      await expect(dataOf(stream.read({ from: position }))).rejects.toMatchObject({ code: 'trimmed' });
      expect(await dataOf(stream.read())).toEqual([...left, 5]);
      if (versioned) await expect(dataOf(stream.readKey('k'))).rejects.toMatchObject({ code: 'trimmed' });
    },
  );

  it('rebuilds a lost name index, and keeps the records if the metadata hash is lost', async () => {
    const { server, url, streams, stream } = await start();
    await stream.append(drafts(2));
    await server.call('DEL', 'quorate:streams');
    expect(await dataOf((await open(url)).stream('s').read())).toEqual([0, 1]);
    expect(await streams.streams()).toMatchObject([{ name: 's' }]);
    await server.call('DEL', META);
    await expect(stream.append(drafts(1))).rejects.toMatchObject({ code: 'stream-deleted' });
    await expect(stream.append(drafts(1))).rejects.toMatchObject({ code: 'wrong-server' });
    expect([await streams.streams(), await server.call('XLEN', RECORDS)]).toEqual([[], 2]);
  });

  it('rejects appends after a third-party XADD, and hides the foreign entry', async () => {
    const { server, stream } = await start();
    await stream.append(drafts(2));
    await server.call('XADD', RECORDS, '*', 'foreign', 'entry');
    await expect(stream.append(drafts(1))).rejects.toThrow(/another program/);
    expect(await dataOf(stream.read())).toEqual([0, 1]);
  });

  it('deduplicates ids from the previous period, and expires older ids', async () => {
    const { server, engine, stream } = await start();
    const info = await stream.status();
    const age = async (periods: number): Promise<void> => {
      for (const key of (await server.call('KEYS', `${META}:ids:*`)) as string[])
        await server.call('HINCRBY', key, '', -periods);
    };
    let data = 0;
    const append = async (): Promise<number> => (await stream.append({ id: 'a', data: data++ })).added;
    await append();
    const [key] = (await server.call('KEYS', `${META}:ids:*`)) as [string];
    await server.call('RENAME', key, `${META}:ids:${key.endsWith('0') ? 1 : 0}`);
    expect(await append()).toBe(0);
    await age(2);
    expect(await append()).toBe(1);
    await age(2);
    await engine.sweep(info);
    expect(await server.call('KEYS', `${META}:ids:*`)).toEqual([]);
  });

  it('drops a late duplicate only if its id, key and data match', async () => {
    const { server, stream } = await start({ versioned: true });
    const sale = (id: string) => ({ id, key: 'k', data: 1 });
    await stream.append([sale('a'), sale('b'), sale('c')]);
    await server.call('DEL', `${META}:ids:0`, `${META}:ids:1`);
    expect(await stream.append(sale('b'))).toMatchObject({ added: 0, version: 2 });
    const batch = [{ ...sale('a'), data: 2 }, { ...sale('b'), key: 'l' }, sale('c')];
    expect(await stream.append(batch)).toMatchObject({ added: 2, version: 3 });
    await stream.erase('k');
    await expect(stream.append(sale('c'))).rejects.toMatchObject({ code: 'erased' });
  });

  it('evicts caller-supplied ids at the count limit and at maxmemory, and reports the shorter `deduplicationWindowMs`', async () => {
    const { server, stream } = await start({ maxBytes: 4_000_000 });
    const thousands = async () => Math.floor(Number(await server.call('HLEN', META)) / 1000);
    const add = (batch: number) => stream.append(drafts(1000).map(({ data }) => ({ id: `${batch} ${data}`, data })));
    for (let batch = 0; batch < 20; batch++) await add(batch);
    await fill(stream, 2);
    expect([await thousands(), (await stream.status()).deduplicationWindowMs]).toEqual([20, 604_800_000]);
    await add(20);
    await fill(stream, 1);
    expect([await thousands(), (await stream.status()).deduplicationWindowMs]).toEqual([20, 120_000]);
    await server.call('CONFIG', 'SET', 'maxmemory', '1');
    await expect(add(21)).rejects.toMatchObject({ code: 'stream-full' });
    expect(await thousands()).toBe(17);
  });

  it('rejects appends at maxmemory, but still allows reads, trims and deletes', async () => {
    const { server, streams, stream } = await start({ partitions: 4 });
    const versioned = streams.stream('v', { versioned: true });
    await versioned.append(drafts(2));
    await stream.append({ id: 'known', data: 0 });
    const before = await stream.status();
    await server.call('CONFIG', 'SET', 'maxmemory', '1');
    const refused = { code: 'stream-full', outcome: 'failed', message: expect.stringMatching(/maxmemory/) as unknown };
    await expect(stream.append(drafts(20).map(({ data }) => ({ data })))).rejects.toMatchObject(refused);
    await expect(versioned.append(drafts(1))).rejects.toMatchObject(refused);
    await expect(streams.stream('new').status()).rejects.toMatchObject(refused);
    expect(await stream.append({ id: 'known', data: 0 })).toMatchObject({ added: 0 });
    expect([await stream.status(), await dataOf(stream.read())]).toEqual([before, [0]]);
    await versioned.erase('k');
    await stream.trim('end');
    expect(await streams.stream('s', { maxBytes: 1000 }).status()).toMatchObject({ maxBytes: 1000 });
    await Promise.all([stream.delete(), versioned.delete()]);
    expect(await server.call('KEYS', '*')).toEqual([]);
  });

  it('lets a new group consume while the server is at maxmemory', async () => {
    const { server, stream } = await start();
    await stream.append(drafts(3));
    await server.call('CONFIG', 'SET', 'maxmemory', '1');
    await stream.consume('g', () => {}).group.untilCaughtUp({ timeoutMs: 3000 });
  });

  it.each(['xadd', 'hset', 'hmget', 'publish'])('writes nothing if the ACL user lacks %s', async (command) => {
    const { server, url, stream } = await start({}, 'user app on >secret ~* &* +@all -info');
    const limited = (await open(url, { username: 'app', password: 'secret' })).stream('s');
    await limited.status();
    await server.call('ACL', 'SETUSER', 'app', `-${command}`);
    await expect(limited.append(drafts(2))).rejects.toMatchObject({ code: 'unauthorized' });
    expect([await server.call('XLEN', RECORDS), (await stream.status()).bounds[0]!.end]).toEqual([0, 0]);
  });

  it('allows at most 1,000 streams, not counting dead-letter streams', async () => {
    const { server, streams, stream } = await start();
    await server.call(
      'ZADD',
      'quorate:streams',
      0,
      'a.g.dead',
      ...drafts(999).flatMap(({ data }) => [0, `other${data}`]),
    );
    await stream.status();
    await expect(streams.stream('more').status()).rejects.toMatchObject({ code: 'stream-full' });
    await streams.stream('b.g.dead').append({ data: 1 });
  });

  it('trims and sweeps in batches limited by record count or bytes', async () => {
    const { server, engine, stream, count } = await start();
    await fill(stream, 21);
    const info = await stream.status();
    expect(await count('xtrim', () => engine.trim(info, 0, 10_001))).toBe(2);
    await engine.open({ ...info, maxBytes: 1 });
    expect([await engine.sweep(info), await server.call('XLEN', RECORDS)]).toEqual([true, 999]);
    expect([await engine.sweep(info), await server.call('XLEN', RECORDS)]).toEqual([false, 1]);
    await engine.open({ ...info, maxBytes: null });
    await Promise.all(drafts(40).map(() => stream.append({ data: 'x'.repeat(500_000) })));
    expect(await count('xtrim', () => stream.trim('end'))).toBe(2);
  });

  it('fetches no records for `bounds`, and only one page of large records per read', async () => {
    const { server, engine, stream, count } = await start();
    await Promise.all(drafts(8).map(() => stream.append({ data: 'x'.repeat(500_000) })));
    const info = await stream.status();
    expect(await count('xrange', () => engine.bounds(info))).toBe(0);
    await server.call('CONFIG', 'SET', 'slowlog-log-slower-than', 0);
    expect(await count('xrange', () => engine.read(info, 0, 0))).toBe(1);
    expect(String(await server.call('SLOWLOG', 'GET', 100))).toContain(`XRANGE,${RECORDS},0,7,COUNT,3,`);
  });

  it('reads a long page with one script call and a plain XRANGE', async () => {
    const { engine, stream, count } = await start({ versioned: true });
    await stream.append(drafts(1000).map((draft) => ({ ...draft, headers: { by: 'wéb' } })));
    const [info, range] = [await stream.status(), spyOnRange()];
    const { records } = await engine.readKey(info, { partition: 0, key: 'k', afterVersion: 3 });
    const read = async () => expect(await engine.read(info, 0, 3)).toEqual({ records, next: 1000, end: 1000 });
    expect(await count('evalsha', read)).toBe(1);
    expect(range).toHaveBeenCalled();
  });

  it('bounds a long page whose records are larger than average', async () => {
    const { engine, stream } = await start();
    await stream.append(drafts(1000).map(() => ({ data: 'x'.repeat(3000) })));
    await fill(stream, 3);
    const range = spyOnRange();
    const { records } = await engine.read(await stream.status(), 0, 0);
    expect(range).toHaveBeenCalled();
    expect(records.slice(0, -1).reduce((sum, record) => sum + recordBytes(record), 0)).toBeLessThan(MAX_PAGE_BYTES);
  });

  it('fails with `trimmed` if a long page is trimmed before it is fetched', async () => {
    const { engine, stream } = await start();
    await fill(stream, 1);
    const info = await stream.status();
    spyOnRange(() => engine.trim(info, 0, 1));
    await expect(engine.read(info, 0, 0)).rejects.toMatchObject({ code: 'trimmed' });
  });

  it('keeps the offsets of a long page if a key is erased before it is fetched', async () => {
    const { engine, stream } = await start({ versioned: true });
    await stream.append(drafts(300).map(({ data }) => ({ key: data === 1 ? 'gone' : 'k', data })));
    spyOnRange(() => stream.erase('gone'));
    const { records } = await engine.read(await stream.status(), 0, 0);
    expect(records.slice(0, 3).map(({ offset }) => offset)).toEqual([0, 2, 3]);
  });

  it('fails with `stream-deleted` if the stream is recreated before a long page is fetched', async () => {
    const { engine, stream } = await start();
    const sameSized = (prefix: string) => drafts(300).map(({ data }) => ({ id: prefix + data, data }));
    await stream.append(sameSized('a'));
    spyOnRange(() => stream.delete().then(() => stream.append(sameSized('b'))));
    await expect(engine.read(await stream.status(), 0, 0)).rejects.toMatchObject({ code: 'stream-deleted' });
  });

  it('erases a long key history in batches, and reads a key without scanning other keys', async () => {
    const { server, stream, count } = await start({ versioned: true });
    await stream.append(drafts(1));
    await stream.append(drafts(2, 'other'));
    await fill(stream, 2);
    expect(await count('xrange', () => dataOf(stream.readKey('other')))).toBe(2);
    expect(await count('evalsha', () => stream.erase('k'))).toBe(3);
    expect(await dataOf(stream.read())).toEqual([0, 1]);
    expect((await stream.status()).bounds).toMatchObject([{ start: 0, end: 2003 }]);
    expect(await server.call('HLEN', META)).toBeLessThan(20);
  });

  it('leaves no bytes of an erased key with `stream-node-max-entries 1`', async () => {
    const { server, stream } = await start({ versioned: true }, 'stream-node-max-entries 1', 'rdbcompression no');
    await stream.append(['kept', 'secret'].map((data, at) => ({ key: `${at}`, data })));
    await stream.erase('1');
    const redis = new Redis(server.port, '127.0.0.1');
    onTestFinished(() => redis.disconnect());
    expect(String(await redis.dumpBuffer(RECORDS)).match(/kept|secret/g)).toEqual(['kept']);
  });

  it('reads, sweeps and deletes a stream with 256 partitions', async () => {
    const { server, engine, stream } = await start({ partitions: 256 });
    await stream.append(drafts(1000).map(({ data }) => ({ data })));
    expect(await dataOf(stream.read())).toHaveLength(1000);
    const info = await engine.open({ ...(await stream.status()), maxBytes: 1 });
    expect(await engine.sweep(info)).toBe(false);
    expect((await engine.bounds(info)).filter(({ start, end }) => end - start > 1)).toEqual([]);
    await stream.delete();
    expect(await server.call('KEYS', '*')).toEqual([]);
  });

  it('connects over TLS, and isolates key prefixes', async () => {
    await using files = await writeTlsFiles();
    const { tls, paths } = files;
    const [port] = await freePorts(1);
    const certificates = [`tls-cert-file ${paths.cert}`, `tls-key-file ${paths.key}`, `tls-ca-cert-file ${paths.ca}`];
    const { server, streams } = await start({}, `tls-port ${port}`, ...certificates);
    const other = await open(`redis://127.0.0.1:${port}`, { tls, prefix: 'other:' });
    await other.stream('s').group('g').pause();
    expect([await streams.streams(), await other.streams()]).toMatchObject([[], [{ name: 's' }]]);
    expect(await server.call('KEYS', 'quorate*')).toEqual([]);
  });

  it('keeps records and wakes consumers after a server crash or SCRIPT FLUSH', async () => {
    const { server, url, stream } = await start({}, 'appendonly yes', 'appendfsync always');
    const roundTrip = await startConsumer(url);
    await roundTrip();
    await server.restart();
    await roundTrip();
    await server.call('SCRIPT', 'FLUSH');
    await roundTrip();
    expect(await dataOf(stream.read())).toEqual([1, 1, 1]);
  });

  it('treats a stream as deleted after a restart without persistence', async () => {
    const { server, url, stream } = await start();
    const { position } = await stream.append(drafts(1));
    const reader = stream.read({ follow: true });
    await reader.next();
    const next = reader.next().catch((error: unknown) => error);
    await server.restart();
    expect(await next).toMatchObject({ code: 'stream-deleted' });
    await (await open(url)).stream('s').append(drafts(2));
    await expect(dataOf(stream.read({ from: position }))).rejects.toMatchObject({ code: 'foreign-position' });
  });

  it('wakes a reader for records appended while its pub/sub connection was down', async () => {
    const { server, url, stream } = await start();
    const next = (await open(url)).stream('s').read({ follow: true }).next();
    await until(async () => String(await server.call('PUBSUB', 'CHANNELS')) !== '');
    await server.call('CLIENT', 'KILL', 'TYPE', 'pubsub');
    await stream.append({ data: 'missed' });
    expect((await next).value).toMatchObject({ data: 'missed' });
  });

  it('keeps the process alive for a consumer, but not for an idle connection', async () => {
    const { url } = await start();
    const { status, stdout } = spawnSync(process.execPath, [program('one-record'), url], { timeout: 30_000 });
    expect({ status, stdout: String(stdout) }).toEqual({ status: 0, stdout: '2\n' });
  });

  it.runIf(isThorough)('follows a Sentinel failover', async () => {
    const { primary, replica, sentinels, hosts, stop } = await startSentinels();
    onTestFinished(stop);
    const roundTrip = await startConsumer(`redis+sentinel://${hosts}/main`);
    await roundTrip();
    await untilReplicated(primary, replica);
    await until(async () => (await sentinels[0]!.call('SENTINEL', 'FAILOVER', 'main')) === 'OK');
    await until(async () => String(await replica.call('PUBSUB', 'CHANNELS')).includes('quorate:streams'));
    await roundTrip();
    expect(await replica.call('XLEN', RECORDS)).toBe(2);
  });

  it('continues through a Redis Cluster slot migration', async () => {
    const { primary, second, stop } = await startRedisCluster();
    onTestFinished(stop);
    const roundTrip = await startConsumer(`redis+cluster://127.0.0.1:${second.port}`);
    await roundTrip();
    const keys = (await primary.call('KEYS', '*')) as string[];
    const slot = Number(await primary.call('CLUSTER', 'KEYSLOT', keys[0]!));
    const [from, to] = [String(await primary.call('CLUSTER', 'MYID')), String(await second.call('CLUSTER', 'MYID'))];
    await second.call('CLUSTER', 'SETSLOT', slot, 'IMPORTING', from);
    await primary.call('CLUSTER', 'SETSLOT', slot, 'MIGRATING', to);
    const during = roundTrip();
    for (const key of keys) await primary.call('MIGRATE', '127.0.0.1', second.port, key, 0, 5000);
    for (const node of [second, primary]) await node.call('CLUSTER', 'SETSLOT', slot, 'NODE', to);
    await during;
    await roundTrip();
    expect(await second.call('XLEN', 'quorate:{quorate:}stream:s:0')).toBe(3);
  });
});
