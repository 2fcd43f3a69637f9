import { headers } from '@nats-io/transport-node';
import { describe, expect, it, vi } from 'vitest';
import { MAX_KEPT } from '../../../../src/services/coordination/nats/tombstones.js';
import { FakeNatsBuckets } from '../../../support/servers/fake-nats-buckets.js';
import { VirtualTime } from '../../../support/virtual-time.js';
import { onFakeNats } from '../on-mocks.js';
import { keysOf } from '../store-cases.js';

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
  return { time, nats, store, other, reads, addTombstones, settle: () => time.clock.run(10) };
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

  it.each(['lock', 'tasks/mail/tasks/7'])('%s stays deleted, although its tombstone was removed', async (key) => {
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

it('a listing removes only the kept tombstones beyond the limit', { timeout: 60_000 }, async () => {
  const { nats, store, addTombstones, settle } = await open();
  addTombstones(MAX_KEPT + 5, 'kept');
  await store.list('q/');
  await settle();
  expect(nats.stream().messages).toHaveLength(MAX_KEPT);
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
