import { headers } from '@nats-io/transport-node';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { connectNatsStreams } from '../../../../src/entries/stream/nats.ts';
import { recordBytes } from '../../../../src/services/stream/engine.ts';
import { Partition } from '../../../../src/services/stream/nats/partition.ts';
import { countStreams } from '../../../../src/services/stream/operate.ts';
import { dataOfSize, idsOf, numberedIds } from '../../../../src/tools/testing/conformance/stream/fixture.ts';
import { isInstalled } from '../../../support/servers/installed.ts';
import { startNats, startNatsWith, type NatsServer } from '../../../support/servers/nats.ts';
import { connectRawClient, createFixture, nameOf, open, urlOf } from './setup.ts';

const hasNats = isInstalled('nats');
let server: NatsServer;
beforeAll(async () => void (hasNats && (server = await startNats())), 60_000);
afterAll(() => (hasNats ? server.stop() : undefined));

async function setUp(given: Parameters<Awaited<ReturnType<typeof createFixture>>['open']>[0] = {}) {
  const bench = await createFixture({ servers: urlOf(server) });
  return { bench, stream: await bench.open(given), ...(await connectRawClient(urlOf(server))) };
}

async function ownServer(config = ''): Promise<NatsServer> {
  const own = await startNatsWith(config);
  onTestFinished(() => own.stop());
  return own;
}

it.runIf(hasNats).each([
  ['prefix', 'a.b'],
  ['prefix', 'p'.repeat(33)],
  ['replicas', 6],
  ['timeoutMs', 0],
])('the NATS engine rejects the invalid option %s: %s', async (option, value) => {
  const error = { code: 'invalid-option', message: expect.stringContaining(option) as string };
  await expect(connectNatsStreams({ servers: urlOf(server), [option]: value })).rejects.toMatchObject(error);
});

it.runIf(hasNats)('the NATS engine supports a maximum-length prefix, name and id, and isolates prefixes', async () => {
  const given = { name: 'n'.repeat(128), id: 'i'.repeat(64) };
  for (const prefix of ['p'.repeat(32), 'q']) {
    const bench = await createFixture({ servers: urlOf(server), prefix });
    expect(await bench.append(await bench.open(given), ['a'])).toMatchObject({ added: 1 });
  }
});

describe.runIf(hasNats)('NATS messages', () => {
  it('interoperates with plain NATS clients in both directions', async () => {
    const { bench, stream, manager, client } = await setUp();
    await bench.append(stream, [{ id: 'a', key: 'ü k', data: '{"n":1}', headers: { trace: 't' } }]);
    const { subject, header, data } = (await manager.streams.getMessage(nameOf(stream), { seq: 1 }))!;
    expect([subject, Buffer.from(data).toString()]).toEqual([`quorate.stream.${stream.name}.0`, '{"n":1}']);
    expect(['Nats-Msg-Id', 'Quorate-Key', 'trace'].map((name) => header.get(name))).toEqual(['a', 'ü k', 't']);
    const own = headers();
    own.set('Quorate-Key', 'k');
    own.set('odd', '"open');
    await client.publish(subject, '2', { msgID: 'b', headers: own });
    await client.publish(subject, '3');
    expect((await bench.readAll(stream)).slice(1)).toMatchObject([
      { id: 'b', key: 'k', data: '2', headers: { odd: '"open' }, offset: 1 },
      { id: `${subject}:3`, key: null, data: '3', headers: {}, offset: 2 },
    ]);
  });

  it.each([false, true])('preserves strings that look like NATS headers (versioned: %s)', async (versioned) => {
    const { bench, stream } = await setUp({ versioned });
    const texts = ['Nats-Rollup: all', 'Nats-Expected-Stream: x', '"a"', '\ufeffa', 'a\r\nNats-Msg-Id: b', '=2e', '/'];
    const names = { 'Nats-Rollup': 'all', 'X-Nats-Expected-Last-Sequence': '99', 'Quorate-Version': '7' };
    const records = [...texts, texts.at(-1)!].map((key, at) => {
      return { id: key + at, key, data: '[\n1]', headers: { ...names, key } };
    });
    await bench.append(stream, records);
    expect(await bench.readAll(stream)).toMatchObject(records);
  });

  it('rejects only the append that exceeds max_payload', async () => {
    const streams = await open({ servers: urlOf(await ownServer('max_payload: 8192')) });
    for (const versioned of [false, true]) {
      const stream = streams.stream(`small-${versioned}`, { versioned });
      const sizes = [7800, 8192, 1];
      const results = await Promise.allSettled(
        sizes.map((size) => stream.append({ key: 'k', data: 'x'.repeat(size) })),
      );
      const reason = {
        code: 'too-large',
        outcome: 'failed',
        message: expect.stringContaining('max_payload') as string,
      };
      expect(results).toMatchObject([{ status: 'fulfilled' }, { reason }, { status: 'fulfilled' }]);
      expect(await Array.fromAsync(stream.read())).toHaveLength(2);
    }
  });
});

describe.runIf(hasNats)('appending to NATS', () => {
  it('writes no later record of a key after the server rejects an earlier record', async () => {
    const { bench, stream, manager } = await setUp();
    await manager.streams.update(nameOf(stream), { max_msg_size: 2000 });
    const records = ['a', { id: 'b', data: dataOfSize(3000) }, 'c'];
    await expect(bench.tryAppend(stream, records)).rejects.toMatchObject({ code: 'too-large', outcome: 'unknown' });
    await manager.streams.update(nameOf(stream), { max_msg_size: -1 });
    await bench.append(stream, records);
    await bench.assertIds(stream, ['a', 'b', 'c']);
  });

  it('keeps per-key order while two processes interleave their messages', async () => {
    const { bench, stream } = await setUp();
    const write = (key: string, engine: typeof bench.engine) =>
      bench.append(
        stream,
        numberedIds(500, key).map((id) => ({ id, key })),
        {},
        engine,
      );
    await bench.append(stream, [
      { id: 'a0', key: 'a' },
      { id: 'x', key: 'x' },
    ]);
    const answers = await Promise.all([write('a', bench.engine), write('b', bench.other)]);
    expect(answers.map(({ added }) => added)).toEqual([499, 500]);
    const all = await bench.readAll(stream);
    for (const key of 'ab') expect(idsOf(all.filter((record) => record.key === key))).toEqual(numberedIds(500, key));
  });

  it("deduplicates against a key's old messages, including from another process", async () => {
    const { bench, stream } = await setUp({ versioned: true });
    await bench.append(stream, ['a', 'b', 'c'], { expected: 0 });
    for (const id of numberedIds(40)) await bench.append(stream, [id, { id: `x${id}`, key: 'other' }]);
    expect(await bench.append(stream, ['b'], { expected: 1 }, bench.other)).toMatchObject({ added: 0, version: 2 });
    expect(await bench.append(stream, ['c', 'd'], {}, bench.other)).toMatchObject({ added: 1, version: 44 });
    const elsewhere = ['a', 'b', 'e'].map((id) => ({ id, key: 'third' }));
    expect(await bench.append(stream, elsewhere)).toMatchObject({ added: 1, version: 1 });
    for (const afterVersion of [0, 2, 10, 27, 28, 29, 43, 44]) {
      const { records } = await bench.other.readKey(stream, { partition: 0, key: 'k', afterVersion });
      expect(idsOf(records)).toEqual(['a', 'b', 'c', ...numberedIds(40), 'd'].slice(afterVersion));
    }
  });

  it("removes an erased key's data from disk, and rejects a whole append that contains the key", async () => {
    const { bench, stream } = await setUp({ versioned: true });
    await bench.append(stream, [
      { id: 'a', data: '"a secret"' },
      { id: 'b', key: 'other', data: '"it stays"' },
    ]);
    await bench.engine.erase(stream, 0, 'k');
    await bench.assertRefused('erased', stream, [{ id: 'c', key: 'other' }, 'd']);
    await bench.assertIds(stream, ['b']);
    const paths = readdirSync(server.folder, { recursive: true, encoding: 'utf8' }).map((one) =>
      join(server.folder, one),
    );
    const own = paths.filter((path) => path.includes(nameOf(stream)) && statSync(path).isFile());
    const stored = own.map((path) => readFileSync(path, 'latin1')).join();
    expect([stored.includes('it stays'), stored.includes('a secret')]).toEqual([true, false]);
  });
});

describe.runIf(hasNats)('reading from NATS', () => {
  it.each([3, 100])('rejects with `trimmed` if a trim races with a scan of %i messages', async (count) => {
    const { bench, stream } = await setUp();
    await bench.append(stream, numberedIds(count));
    const spy = vi.spyOn(Partition.prototype, 'scan');
    spy.mockImplementationOnce(async function (this: Partition, ...values) {
      spy.mockRestore();
      await bench.engine.trim(stream, 0, 1);
      return this.scan(...values);
    });
    await expect(bench.other.read(stream, 0, 0)).rejects.toMatchObject({ code: 'trimmed' });
  });

  it('returns full pages, skips manually deleted messages, and leaves no consumers behind', async () => {
    const { bench, stream, manager } = await setUp();
    await bench.append(stream, numberedIds(1000));
    expect(await bench.pages(stream)).toHaveLength(1);
    for (const seq of [2, 1000]) await manager.streams.deleteMessage(nameOf(stream), seq);
    expect(await bench.readAll(stream)).toHaveLength(998);
    expect((await manager.streams.info(nameOf(stream))).state.consumer_count).toBe(0);
  });

  it('works with minimal permissions that do not allow consumers', async () => {
    const api = ['INFO.*', 'NAMES', 'MSG.GET.*', 'MSG.DELETE.*', 'CREATE.*', 'UPDATE.*', 'PURGE.*', 'DELETE.*'];
    const publish = ['quorate.>', '$KV.>', ...api.map((call) => `$JS.API.STREAM.${call}`)];
    const permissions = JSON.stringify({ publish, subscribe: ['_INBOX.>', 'quorate.>'] });
    const own = await ownServer(`authorization { users: [{ user: u, password: p, permissions: ${permissions} }] }`);
    const streams = await open({ servers: urlOf(own), username: 'u', password: 'p' });
    const stream = streams.stream('few');
    await stream.append(numberedIds(100).map((data) => ({ data })));
    expect((await Array.fromAsync(stream.read())).map(({ data }) => data)).toEqual(numberedIds(100));
    await stream.trim('end');
    await stream.delete();
  });
});

describe.runIf(hasNats)('retention', () => {
  it.each([1, 128, 5000])('retains between one and three times `maxBytes` of %i-byte records', async (size) => {
    const { bench, stream } = await setUp({ maxBytes: 20_000 });
    const data = size === 1 ? '1' : dataOfSize(size);
    for (const key of ['k', null])
      await bench.append(
        stream,
        numberedIds(size > 1000 ? 20 : 900, `${key}`).map((id) => ({ id, key, data })),
      );
    while (await bench.engine.sweep(stream));
    const bytes = (await bench.readAll(stream)).reduce((sum, record) => sum + recordBytes(record), 0);
    expect(bytes).toBeGreaterThanOrEqual(20_000);
    expect(bytes).toBeLessThan(60_000);
    expect((await bench.bounds(stream)).bytes! / bytes).toBeCloseTo(1, 0);
  });

  it('delegates `maxAgeMs` to the server, but never below the deduplication window', async () => {
    const { bench, stream, manager } = await setUp();
    const ages = [];
    for (const maxAgeMs of [1, 3_600_000, Number.MAX_SAFE_INTEGER, null]) {
      await bench.open({ maxAgeMs });
      ages.push((await manager.streams.info(nameOf(stream))).config.max_age / 1e6);
    }
    expect(ages).toEqual([120_000, 3_600_000, 0, 0]);
  });

  it('still deduplicates the id of a trimmed record', async () => {
    const { bench, stream } = await setUp();
    await bench.append(stream, ['a']);
    await bench.engine.trim(stream, 0, 1);
    expect(await bench.append(stream, ['a'])).toMatchObject({ added: 0 });
  });
});

describe.runIf(hasNats)('the underlying JetStream streams', () => {
  it.each([{ duplicate_window: 1e9 }, { max_msgs_per_subject: 5 }, { max_bytes: 1e6 }])(
    'rejects a versioned stream reconfigured with %o',
    async (setting) => {
      const { bench, stream, manager } = await setUp({ versioned: true });
      await manager.streams.update(nameOf(stream), setting);
      await expect(bench.open()).rejects.toMatchObject({ code: 'not-supported' });
    },
  );

  it('does not recreate manually deleted partitions under the old stream id', async () => {
    const { bench, stream, manager } = await setUp({ partitions: 2 });
    await manager.streams.delete(nameOf(stream));
    await expect(bench.tryAppend(stream, ['a'])).rejects.toMatchObject({ code: 'stream-deleted' });
    await expect(bench.open()).rejects.toMatchObject({ code: 'state-damaged' });
    await manager.streams.delete(nameOf(stream).replace(/0$/, '1'));
    expect((await bench.open()).id).not.toBe(stream.id);
  });

  it('lets another process finish creating a stream once the account is below max_streams', async () => {
    // The first stream reaches the limit exactly: newer servers let concurrent requests exceed it together.
    const own = await ownServer('accounts { A { jetstream { max_streams: 3 }, users: [{ user: u, password: p }] } }');
    const options = { servers: urlOf(own), username: 'u', password: 'p' };
    const [one, two] = [await open(options), await open(options)];
    await one.stream('first', { partitions: 2 }).status();
    await expect(one.stream('second', { partitions: 2 }).status()).rejects.toMatchObject({ code: 'stream-full' });
    await one.stream('first').delete();
    expect((await two.stream('second').status()).bounds).toHaveLength(2);
  });

  it('rejects appends with `stream-full` while server storage is full, until a trim', async () => {
    const own = await ownServer('jetstream { max_file_store: 1MB }');
    const stream = (await open({ servers: urlOf(own) })).stream('s');
    const fill = async () => {
      for (;;) await stream.append({ data: 'x'.repeat(100_000) });
    };
    await expect(fill()).rejects.toMatchObject({ code: 'stream-full' });
    await stream.trim('end');
    expect(await stream.append({ data: 1 })).toMatchObject({ added: 1 });
  });

  it('keeps a stream across a server restart, and recreates it after the server loses its data', async () => {
    const own = await ownServer();
    const streams = await open({ servers: urlOf(own), onError: () => {} });
    const stream = streams.stream('orders');
    const { position } = await stream.append({ id: 'a', data: 1 });
    const wake = vi.fn();
    onTestFinished(streams.engine.watch(await stream.status(), wake));
    await vi.waitUntil(() => wake.mock.calls.length === 1, 30_000);
    await own.restart();
    await vi.waitUntil(() => wake.mock.calls.length > 1, 30_000);
    expect(await stream.append({ id: 'a', data: 1 })).toMatchObject({ added: 0 });
    await own.replace();
    await expect(stream.append({ data: 2 })).rejects.toMatchObject({ code: 'stream-deleted' });
    await stream.append([{ data: 3 }, { data: 4 }]);
    await expect(Array.fromAsync(stream.read({ from: position }))).rejects.toMatchObject({ code: 'foreign-position' });
    expect((await Array.fromAsync(stream.read())).map(({ data }) => data)).toEqual([3, 4]);
  });
});

it.runIf(hasNats)('the NATS engine counts the lag and the size of a versioned stream in messages', async () => {
  const streams = await open({ servers: urlOf(server), prefix: 'lag' });
  const stream = streams.stream('s', { versioned: true });
  for (const key of 'abc') await stream.append({ key, data: key });
  const [begun, done] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
  const consumer = stream.consume('g', () => (begun.resolve(), done.promise));
  await begun.promise;
  const [own, ofGroup] = [consumer.status(), await consumer.group.status()];
  const counts = await countStreams(streams.engine, new AbortController().signal);
  done.resolve();
  expect([own.partitions, ofGroup, counts]).toMatchObject([
    [{ lag: 3 }],
    { lag: 3 },
    [{ records: 3, groups: [{ lag: 3 }] }],
  ]);
});
