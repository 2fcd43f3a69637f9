import { describe, expect, it, vi } from 'vitest';
import { Reporter } from '../../../../src/core/report.ts';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import type { NatsEngineOptions } from '../../../../src/services/coordination/nats/engine.ts';
import { FakeNatsBuckets } from '../../../support/servers/fake-nats-buckets.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { onFakeNats } from '../on-mocks.ts';
import { keysOf } from '../store-cases.ts';

/** Opens two stores on a fake server. `silent` never renews its sessions, because its clock is paused. */
async function open(options?: Partial<NatsEngineOptions>) {
  const time = new VirtualTime();
  const nats = new FakeNatsBuckets(time.clock);
  const report = vi.fn();
  const store = await onFakeNats(nats, { report, ...options });
  const silent = await onFakeNats(nats, { clock: new VirtualClock() });
  const runTo = (ms: number): Promise<void> => time.until(() => time.clock.now() >= ms);
  const putExpiring = async (key: string, ttlMs = 1000) =>
    silent.put(key, '', { session: await silent.openSession({ ttlMs }) });
  return { time, nats, report, store, silent, runTo, own: putExpiring };
}

describe('sessions', () => {
  it('expire after their TTL, rounded up to whole seconds, unless renewed', async () => {
    const { store, runTo, own: putExpiring } = await open();
    for (const ttlMs of [1000, 1001, 2000, 2001, 5000]) await putExpiring(`${ttlMs}`, ttlMs);
    await store.put('renewed', '', { session: await store.openSession({ ttlMs: 1000 }) });
    await runTo(990);
    expect(await keysOf(store)).toHaveLength(6);
    await runTo(1990);
    expect(await keysOf(store)).toEqual(['1001', '2000', '2001', '5000', 'renewed']);
    await runTo(2000);
    expect(await keysOf(store, '', 2)).toEqual(['2001', '5000']);
  });

  it('reject writes after they expire, and their keys can be recreated', async () => {
    const { time, store, silent } = await open();
    const session = await silent.openSession({ ttlMs: 1000 });
    await silent.put('a', '', { session });
    time.clock.advance(1000);
    await expect(silent.put('b', '', { session })).rejects.toMatchObject({ code: 'session-lost' });
    await store.put('a', 'new', { ifRevision: 0n });
    expect((await store.list('')).entries).toMatchObject([{ key: 'a', text: 'new' }]);
  });

  it('expire their keys without any further write, which resolves `untilGone`', async () => {
    const { time, store, own: putExpiring } = await open();
    await putExpiring('a');
    await time.settled(store.untilGone('a'));
    expect(time.clock.now()).toBeGreaterThanOrEqual(1000);
    expect(time.clock.now()).toBeLessThan(1500);
  });

  it('have their queue entries skipped by `enqueue` once they expire', async () => {
    const { time, store, own: putExpiring } = await open();
    await store.put('q/first', '');
    for (const key of ['q/second', 'q/third']) await putExpiring(key);
    time.clock.advance(1000);
    expect((await store.enqueue('q/', 'last', '')).previous?.key).toBe('q/first');
  });

  it.each(['before', 'during'])('are not revived when they expire %s a renewal', async (when) => {
    const { nats, store, runTo } = await open();
    const { signal } = await store.openSession({ ttlMs: 1000 });
    const expire = async () => nats.stream('KV_quorate_sessions_1').messages.pop();
    if (when === 'before') await expire();
    else nats.beforeWrite.push(expire);
    await runTo(500);
    expect(signal.reason).toMatchObject({ code: 'session-lost' });
  });
});

describe('a value that another client writes concurrently', () => {
  it('survives a conditional delete of the previous revision', async () => {
    const { nats, store, silent } = await open();
    const ifRevision = await store.put('a', '');
    nats.beforeWrite.push(() => silent.put('a', 'new'));
    await expect(store.delete('a', { ifRevision })).rejects.toMatchObject({ code: 'conflict' });
    expect((await store.get('a'))?.text).toBe('new');
  });

  it('survives the removal of an expired key', async () => {
    const { time, nats, store, silent, own: putExpiring } = await open();
    await putExpiring('a');
    time.clock.advance(1000);
    nats.beforeWrite.push(() => silent.put('a', 'new'));
    expect((await store.get('a'))?.text).toBe('new');
  });
});

describe('a bucket', () => {
  it('is created with the requested replica count and without direct reads, as are session buckets', async () => {
    const { nats, own: putExpiring } = await open({ replicas: 3 });
    await putExpiring('a');
    const config = { num_replicas: 3, allow_direct: false, discard: 'new', max_msgs_per_subject: 1 };
    expect([...nats.streams.values()]).toMatchObject([{ config }, { config }]);
  });

  it.each([
    { max_age: 1e9 },
    { retention: 'workqueue' },
    { mirror: {} },
    { subjects: ['other.>'] },
    { no_ack: true },
    { discard_new_per_subject: true },
    { discard: 'old', max_bytes: 1000 },
    { discard: 'old', max_msgs: 1000 },
  ])('is rejected if its stream has the unsupported settings %j', async (settings) => {
    const { nats } = await open();
    Object.assign(nats.stream().config, settings);
    await expect(onFakeNats(nats)).rejects.toMatchObject({ code: 'not-supported' });
  });

  it('causes warnings when it is in memory, and has too few replicas', async () => {
    const { nats } = await open();
    nats.stream().config.storage = 'memory';
    const log = vi.fn();
    await onFakeNats(nats, { reporter: new Reporter({ log }), replicas: 3 });
    expect(log.mock.calls.map(([, message]) => [message as string])).toEqual([
      [expect.stringContaining('1 of 3')],
      [expect.stringContaining('in memory')],
    ]);
  });

  it.each([1, 5])('with a history of %i, drops all messages of a deleted key and keeps other keys', async (history) => {
    const { nats, store, runTo } = await open();
    nats.stream().config.max_msgs_per_subject = history;
    for (const key of ['a', 'b', 'b', 'c']) await store.put(key, '');
    await store.delete('b');
    await runTo(100);
    expect(nats.stream().messages.map(({ subject }) => subject)).toEqual(['$KV.quorate.a', '$KV.quorate.c']);
  });

  it('keeps 10% of `max_bytes` free, even under concurrent writes', async () => {
    const { nats } = await open();
    nats.stream().config.max_bytes = 100_000;
    const store = await onFakeNats(nats);
    const put = (key: string): Promise<bigint> => store.put(key, new Uint8Array(31_000));
    const written = { status: 'fulfilled' };
    expect(await Promise.allSettled(['a', 'b', 'c'].map(put))).toMatchObject([
      written,
      written,
      { reason: { code: 'store-full' } },
    ]);
    await store.put('d', new Uint8Array(27_000));
  });

  it('causes a `went-back` error and ends all sessions if the bucket is recreated', async () => {
    const { nats, store, report, runTo } = await open();
    const session = await store.openSession({ ttlMs: 1000 });
    await store.put('lock', '', { session });
    const { cluster } = store;
    nats.streams.delete('KV_quorate');
    await runTo(900);
    expect(session.signal.reason).toMatchObject({ code: 'session-lost' });
    expect(report.mock.calls).toMatchObject([[{ code: 'went-back' }]]);
    expect(store.cluster).not.toBe(cluster);
  });

  it.each(['list', 'put'])('reports `went-back` on %s after losing its last write', async (call) => {
    const { nats, store, report } = await open();
    for (const key of ['a', 'b', 'c']) await store.put(key, '');
    nats.stream().last = nats.stream().messages.pop()!.seq - 1;
    await (call === 'list' ? store.list('') : store.put('d', ''));
    expect(report.mock.calls).toMatchObject([[{ code: 'went-back' }]]);
  });

  it('cannot be listed from a replica that lacks the last write', async () => {
    const { nats, store } = await open({ replicas: 3 });
    await store.put('a', '');
    nats.stream().last--;
    await expect(store.list('')).rejects.toMatchObject({ code: 'unavailable' });
  });
});

it('a limited listing of a large prefix reflects every put and delete', async () => {
  const { nats, store } = await open();
  const stream = nats.stream();
  const empty = { data: new Uint8Array(), header: undefined, storedAt: 0 };
  for (let n = 2000; n < 3010; n++)
    stream.messages.push({ ...empty, subject: `$KV.quorate.q.${n}`, seq: ++stream.last });
  expect(await keysOf(store, 'q/', 2)).toEqual(['q/2000', 'q/2001']);
  for (const key of ['q/1001', 'q/1000', 'a', 'q/9']) await store.put(key, '');
  await store.delete('q/2000');
  expect(await keysOf(store, 'q/', 3)).toEqual(['q/1000', 'q/1001', 'q/2001']);
  await store.put('q/2000', '');
  expect(await keysOf(store, 'q/', 3)).toEqual(['q/1000', 'q/1001', 'q/2000']);
});

it.each([
  ['timeout', undefined, 'unavailable', 'unknown'],
  ['internal error', 500, 'unavailable', 'unknown'],
  ['bad request', 400, 'unavailable', 'failed'],
  ['Permissions Violation for Publish', undefined, 'unauthorized', 'failed'],
  ['maximum bytes exceeded', 503, 'store-full', 'failed'],
  ['message size exceeds maximum allowed', 400, 'too-large', 'failed'],
])(
  'a write that fails with "%s" (%s) is not retried, and has code %s and outcome %s',
  async (message, status, code, outcome) => {
    const { nats, store } = await open();
    nats.beforeWrite.push(() => Promise.reject(Object.assign(new Error(message), { status })));
    await expect(store.put('a', '')).rejects.toMatchObject({ code, outcome });
  },
);

const refusal = (message: string, fields?: object) => () => Promise.reject(Object.assign(new Error(message), fields));
const conflict = refusal('wrong last sequence', { code: 10_071 });

describe('an expired key whose deletion fails', () => {
  async function read(failure: () => Promise<never>) {
    const { time, nats, store, own: putExpiring } = await open();
    await putExpiring('a');
    time.clock.advance(1000);
    nats.beforeWrite.push(failure);
    return store.get('a');
  }

  it('reads as missing for a read-only user', async () => {
    expect(await read(refusal('Permissions Violation'))).toBeNull();
  });

  it('does not read as missing if the leader cannot write', async () => {
    await expect(read(refusal('timeout'))).rejects.toMatchObject({ code: 'unavailable' });
    expect(await read(conflict)).toMatchObject({ key: 'a' });
  });
});

it.each([
  [{}, true, ['a', 'c']],
  [{ deny_delete: true }, true, ['a', 'c']],
  [{ deny_delete: true, deny_purge: true }, 'store-full', ['a', 'b', 'c']],
  [{ max_msgs_per_subject: 5 }, 'store-full', ['a', 'b', 'c']],
])('deleting from a full bucket with the settings %j has the result %s', async (config, result, keys) => {
  const { nats, store } = await open();
  Object.assign(nats.stream().config, config);
  for (const key of ['a', 'b', 'c']) await store.put(key, '');
  nats.beforeWrite.push(refusal('maximum bytes exceeded'));
  expect(await store.delete('b').catch(({ code }: { code: string }) => code)).toBe(result);
  expect(await keysOf(store)).toEqual(keys);
});

it('`delete` fails with `unavailable` if a read after a conflict still returns the old revision', async () => {
  const { nats, store } = await open();
  await store.put('a', '');
  nats.beforeWrite.push(conflict);
  await expect(store.delete('a')).rejects.toMatchObject({ code: 'unavailable', outcome: 'failed' });
});

it('creating a missing key is attempted up to four times on conflicts', async () => {
  const { nats, store } = await open();
  nats.beforeWrite.push(conflict, conflict, conflict);
  await store.put('a', '', { ifRevision: 0n });
  nats.beforeWrite.push(conflict, conflict, conflict, conflict);
  await expect(store.put('b', '', { ifRevision: 0n })).rejects.toMatchObject({ code: 'conflict' });
});

it('a write is retried after a "no responders" error', async () => {
  const { nats, store } = await open();
  nats.beforeWrite.push(refusal('503', { name: 'NoResponders' }));
  expect(await store.put('a', '')).toBe(1n);
});

it('a renewal that conflicts neither ends nor extends its session', async () => {
  const { time, nats, store, runTo } = await open();
  const session = await store.openSession({ ttlMs: 1000 });
  const { validUntil } = session;
  nats.beforeWrite.push(conflict);
  await time.until(() => nats.beforeWrite.length === 0);
  expect(session.validUntil).toBe(validUntil);
  await runTo(1100);
  expect(session.signal.aborted).toBe(false);
});

it('`untilGone` detects an expired key even while an earlier wait is pending', async () => {
  const { time, store, own: putExpiring } = await open();
  await putExpiring('a', 5000);
  await putExpiring('b');
  store.untilGone('a').catch(() => {});
  await time.settled(store.untilGone('b'));
  expect(await keysOf(store)).toEqual(['a']);
  await store.close();
});

it.each([
  [2 ** 20, -1, 512 * 1024],
  [2 ** 20, 10_000, 5904],
  [10_000, 20_000, 5904],
  [10_000, 1001, 500],
])('max_payload %i and max_msg_size %i allow values of %i bytes', async (maxPayloadBytes, size, bytes) => {
  const { nats } = await open();
  nats.stream().config.max_msg_size = size;
  expect((await onFakeNats(nats, { maxPayloadBytes })).caps.maxValueBytes).toBe(bytes);
});

it("a restart that changes a bucket's creation time is not reported as data loss", async () => {
  const { nats, store, report } = await open();
  const { cluster } = store;
  Object.assign(nats.stream(), { created: '99' });
  await store.list('');
  expect([store.cluster, report.mock.calls]).toEqual([cluster, []]);
});

it('a listing removes old deletion markers but keeps live entries', async () => {
  const { nats, store, runTo } = await open();
  for (const key of ['a', 'b', 'c']) await store.put(key, '');
  nats.stream().messages[1]!.header!.set('KV-Operation', 'DEL');
  nats.stream().last += 200;
  expect(await keysOf(store)).toEqual(['a', 'c']);
  await runTo(50);
  expect(nats.stream().messages.map(({ seq }) => seq)).toEqual([1, 3]);
});

it('a limited listing finds later keys after the first thousand are deleted', async () => {
  const { nats, store } = await open();
  const stream = nats.stream();
  const empty = { data: new Uint8Array(), header: undefined, storedAt: 0 };
  for (let n = 2000; n < 3003; n++)
    stream.messages.push({ ...empty, subject: `$KV.quorate.q.${n}`, seq: ++stream.last });
  await keysOf(store, 'q/', 1);
  stream.messages.splice(0, 1000);
  expect(await keysOf(store, 'q/', 50)).toEqual(['q/3000', 'q/3001', 'q/3002']);
});

it.each([
  [3, true, 1],
  [1, true, 0],
  [3, false, 0],
])(
  'opening a store with %i replicas and `hasWriteRace: %s` logs %i warnings',
  async (replicas, hasWriteRace, count) => {
    const log = vi.fn();
    await open({ replicas, hasWriteRace, reporter: new Reporter({ log }) });
    expect(log).toHaveBeenCalledTimes(count);
  },
);

it.each(['before', 'after'])(
  '`untilGone` resolves without a poll if the key is deleted just %s its first read',
  async (when) => {
    const time = new VirtualTime();
    const nats = new FakeNatsBuckets(time.clock);
    const other = await onFakeNats(nats, { pollMs: 60_000 });
    const jetStream = nats.connect();
    vi.spyOn(nats, 'connect').mockReturnValueOnce(jetStream);
    const store = await onFakeNats(nats, { pollMs: 60_000 });
    await other.put('a', '');
    const { streams } = jetStream.manager;
    const getMessage = streams.getMessage.bind(streams);
    vi.spyOn(streams, 'getMessage').mockImplementationOnce(async (...args) => {
      if (when === 'before') await other.delete('a');
      const message = await getMessage(...args);
      if (when === 'after') await other.delete('a');
      await sleep(time.clock, 100); // the hint is sent
      return message;
    });
    const gone = vi.fn();
    void store.untilGone('a').then(gone);
    await time.clock.run(1000);
    expect(gone).toHaveBeenCalled();
  },
);
