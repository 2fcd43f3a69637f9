import { headers } from '@nats-io/transport-node';
import { describe, expect, it, vi } from 'vitest';
import { Tombstones, type TombstonesOptions } from '../../../../src/services/coordination/nats/tombstones.ts';
import { FakeNatsBuckets } from '../../../support/servers/fake-nats-buckets.ts';
import { VirtualTime } from '../../../support/virtual-time.ts';
import { onFakeNats } from '../on-mocks.ts';
import { keysOf } from '../store-cases.ts';

async function open(version = '2.10.27') {
  const time = new VirtualTime();
  const nats = new FakeNatsBuckets(time.clock, version);
  const jetStream = nats.connect();
  vi.spyOn(nats, 'connect').mockReturnValueOnce(jetStream);
  const [store, other] = [await onFakeNats(nats), await onFakeNats(nats)];
  const reads = vi.spyOn(jetStream.manager.streams, 'getMessage');
  /** Adds tombstones under `q/`, as another process would leave them. */
  const addTombstones = (count: number, role?: string): void => {
    const [stream, header] = [nats.stream(), headers()];
    header.set('KV-Operation', 'DEL');
    if (role !== undefined) header.set('Quorate-Tombstone', role);
    const empty = { data: new Uint8Array(), header, storedAt: 0 };
    for (let n = 0; n < count; n++)
      stream.messages.push({ ...empty, subject: `$KV.quorate.q.${n}`, seq: ++stream.last });
  };
  return { time, nats, jetStream, store, other, reads, addTombstones, settle: () => time.clock.run(10) };
}

describe('after a crash of NATS 2.10 or newer', () => {
  it('a deleted key stays deleted, even if only the file of its values was not compacted', async () => {
    const { nats, store, settle } = await open();
    for (const key of ['ann', 'eve', 'eve']) await store.put(key, '');
    await store.delete('eve');
    nats.stream().last += 1000;
    await store.list('');
    await settle();
    nats.stream().replaced.length = 2;
    nats.crash();
    expect(await keysOf(store)).toEqual(['ann']);
  });

  const churning = [
    'lock',
    'tasks/mail/tasks/7',
    'app/tasks/mail/tasks/7',
    'idempotency/keys/7',
    'idempotency/expiry/7',
  ];
  it.each(churning)('%s stays deleted, although its tombstone was removed', async (key) => {
    const { nats, store, settle } = await open();
    await store.put(key, '', key === 'lock' ? { session: await store.openSession({ ttlMs: 60_000 }) } : {});
    await store.delete(key);
    await settle();
    expect(nats.stream().messages).toEqual([]);
    nats.crash();
    expect(await keysOf(store)).toEqual([]);
    await store.put(key, '', { ifRevision: 0n });
  });
});

it('the removal of a tombstone spares a value that is written meanwhile', async () => {
  const { nats, store, other, settle } = await open();
  await store.put('a', '', { session: await store.openSession({ ttlMs: 60_000 }) });
  nats.beforeWrite.push(
    async () => {},
    () => other.put('a', 'new'),
  );
  await store.delete('a');
  await settle();
  expect((await store.get('a'))?.text).toBe('new');
});

it('a create-only write takes over an expired key, however the removal of its tombstone interleaves', async () => {
  const { nats, jetStream, store, other } = await open();
  await other.put('a', '', { session: await other.openSession({ ttlMs: 60_000 }) });
  nats.stream('KV_quorate_sessions_60').messages = [];
  vi.spyOn(jetStream.manager.streams, 'deleteMessage').mockResolvedValue(true);
  const publish = jetStream.client.publish.bind(jetStream.client);
  vi.spyOn(jetStream.client, 'publish').mockImplementation(async (subject, data, options) => {
    if (options?.headers?.get('Quorate-Tombstone') === 'spare') return new Promise(() => {});
    // The tombstone becomes a spare, and the spare goes, each just before the write that expects it.
    const [stream, expected] = [nats.stream(), options?.expect?.lastSubjectSequence];
    if (expected === 2) stream.messages = [{ ...stream.messages[0]!, seq: ++stream.last }];
    if (expected === 3) stream.messages = [];
    return publish(subject, data, options);
  });
  expect(await store.put('a', '', { ifRevision: 0n })).toBe(4n);
});

it.each([
  ['2.15.1', { max_bytes: 10_000 }, 5000, 1],
  ['2.15.1', { max_msgs: 10_000 }, 0, 1],
  ['2.9.21', {}, 0, 0],
])('on NATS %s, a bucket with %o and %i bytes keeps %i tombstones', async (version, limit, bytes, count) => {
  const { nats, store, settle } = await open(version);
  Object.assign(nats.stream().config, limit);
  await store.put('a', new Uint8Array(bytes));
  await store.list('');
  await store.delete('a');
  await settle();
  expect(nats.stream().messages).toHaveLength(count);
});

it('a tombstone is removed from a bucket that is too full for a spare', async () => {
  const { nats, store, addTombstones, settle } = await open();
  addTombstones(1);
  nats.stream().last = 200;
  nats.beforeWrite.push(() => Promise.reject(new Error('maximum bytes exceeded')));
  await store.list('');
  await settle();
  expect(nats.stream().messages).toEqual([]);
});

it('a delete fails with `store-full` if its tombstone must stay and does not fit', async () => {
  const { nats, store } = await open();
  await store.put('a', '');
  nats.beforeWrite.push(() => Promise.reject(new Error('maximum bytes exceeded')));
  await expect(store.delete('a')).rejects.toMatchObject({ code: 'store-full' });
});

it('a reply without a sequence does not confirm a write', async () => {
  const { jetStream, store } = await open();
  vi.spyOn(jetStream.client, 'publish').mockResolvedValue({ status: 'ok' } as never);
  await expect(store.put('a', '')).rejects.toMatchObject({ code: 'wrong-server', outcome: 'unknown' });
});

it('a process keeps the tombstones of any number of deleted keys', async () => {
  let keptCount = 0;
  const tombstones = new Tombstones({
    headers,
    revivesReplaced: () => true,
    write: async (_signal, _key, _expected, header) => (header.get('Quorate-Tombstone') === 'kept' ? ++keptCount : 1),
  } as Partial<TombstonesOptions> as TombstonesOptions);
  const { signal } = new AbortController();
  for (let n = 0; n < 11_000; n++) await tombstones.write(signal, { key: `carts.${n}`, sequence: 1 }, false);
  expect(keptCount).toBe(11_000);
});

it.each([
  ['2.9.21', 3],
  ['2.15.1', 3],
  ['2.15.1', 200],
])('on NATS %s, `enqueue` removes the %i tombstones that exited processes have left', async (version, count) => {
  const { nats, store, addTombstones, settle } = await open(version);
  addTombstones(count);
  nats.stream().last += 200;
  expect((await store.enqueue('q/', 'last', '')).previous).toBeNull();
  await settle();
  expect(nats.stream().messages).toHaveLength(1);
});

it('a spare tombstone is removed without another write', async () => {
  const { nats, store, addTombstones, settle } = await open();
  addTombstones(1, 'spare');
  nats.stream().last = 200;
  await store.list('');
  await settle();
  expect(nats.stream()).toMatchObject({ messages: [], last: 200 });
});

it.each([
  ['kept', 0],
  ['spare', 1000],
])('of 11,000 %s tombstones, a reader removes %i at once', (role, count) => {
  const inBackground = vi.fn();
  const sweep = new Tombstones({ inBackground } as Partial<TombstonesOptions> as TombstonesOptions).sweeper(1e6);
  const header = headers();
  header.set('Quorate-Tombstone', role);
  for (let sequence = 1; sequence <= 11_000; sequence++) sweep({ key: 'a', sequence, headers: header });
  expect(inBackground).toHaveBeenCalledTimes(count);
});

it.each([undefined, 5])('a repeated listing with limit %s skips known tombstones, and sees changes', async (limit) => {
  const { time, store, other, reads, addTombstones } = await open();
  addTombstones(100, 'kept');
  await other.put('q/a', '');
  await keysOf(store, 'q/', limit);
  reads.mockClear();
  for (const key of ['q/7', 'q/z']) await other.put(key, '');
  await other.delete('q/a');
  expect(await keysOf(store, 'q/', limit)).toEqual(['q/7', 'q/z']);
  expect(reads).toHaveBeenCalledTimes(7);
  time.clock.advance(10_000);
  await keysOf(store, 'q/', limit);
  expect(reads).toHaveBeenCalledTimes(7 + 102);
});

it.each([10_163, 10_164])('a write is repeated while the leader answers with error %i', async (code) => {
  const { time, nats, store } = await open();
  const refuse = () => Promise.reject(Object.assign(new Error('in flight'), { code, status: 400 }));
  nats.beforeWrite.push(...Array.from({ length: 6 }, () => refuse));
  expect(await time.settled(store.put('a', '', { ifRevision: 0n }))).toBe(1n);
});

it.each([
  [10_158, 409, 'duplicate message id is in process', 'unknown'],
  [10_164, 400, 'wrong last sequence', 'failed'],
  [10_167, 429, 'too many requests', 'failed'],
  [10_194, 500, 'stream is offline: unsupported', 'failed'],
])('a lasting error %i (%i, %s) is `unavailable`, with the outcome %s', async (code, status, message, outcome) => {
  const { time, nats, store } = await open();
  const refuse = () => Promise.reject(Object.assign(new Error(message), { code, status }));
  nats.beforeWrite.push(...Array.from({ length: 10 }, () => refuse));
  const failure = store.put('a', '').catch((error: unknown) => error);
  expect(await time.settled(failure)).toMatchObject({ code: 'unavailable', outcome });
});
