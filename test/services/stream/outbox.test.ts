import { DatabaseSync } from 'node:sqlite';
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { memoryStreams, Streams, toStream, type Stream, type StreamRecord } from '../../../src/entries/stream.ts';
import { Outbox, sqliteDatabase, type OutboxMessage } from '../../../src/entries/transaction.ts';
import { overlay } from '../../support/engine-world.ts';

let outbox: Outbox;
let streams: Streams;
let orders: Stream;
beforeEach(async () => {
  outbox = new Outbox(sqliteDatabase(new DatabaseSync(':memory:')), { traces: true });
  await outbox.createTable();
  streams = memoryStreams();
  orders = streams.stream('orders', { partitions: 4 });
  onTestFinished(() => streams.close());
});

const add = (...messages: readonly OutboxMessage[]): Promise<void> =>
  outbox.database.transaction(async (query) => {
    for (const message of messages) await outbox.add(query, message);
  });

async function relayAll(options = {}): Promise<StreamRecord[]> {
  await using relay = outbox.relay(toStream(orders), options);
  await relay.idle();
  const records: StreamRecord[] = [];
  for await (const record of orders.read()) records.push(record);
  return records;
}

it('`toStream` relays an outbox message as a record with its id, key, body and trace', async () => {
  const traceparent = `00-${'a'.repeat(32)}-${'b'.repeat(16)}-01`;
  await add({ id: 'traced', key: 'a', body: { total: 20 } });
  await outbox.database.transaction((query) => query('UPDATE quorate_outbox SET traceparent = $1', [traceparent]));
  await add({ id: 'plain', key: 'a', body: null });
  expect((await relayAll()).map(({ id, key, data, headers }) => ({ id, key, data, headers }))).toEqual([
    { id: 'traced', key: 'a', data: { total: 20 }, headers: { traceparent } },
    { id: 'plain', key: 'a', data: null, headers: {} },
  ]);
});

it('`toStream` deduplicates an outbox message that is relayed twice', async () => {
  const message = { id: 'once', key: 'a', body: 1 };
  await add(message);
  await relayAll();
  await add(message, { key: 'a', body: 2 });
  expect((await relayAll()).map(({ data }) => data)).toEqual([1, 2]);
});

it('`toStream` keeps per-key order while batching many keys into one request', async () => {
  // Freeze the clock: the batches get smaller as time passes, so their number would depend on machine load.
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  onTestFinished(() => now.mockRestore());
  const append = vi.spyOn(streams.engine, 'append');
  await add(...Array.from({ length: 300 }, (_, n) => ({ key: `${n % 100}`, body: n })));
  const records = await relayAll();
  for (let n = 0; n < 100; n++)
    expect(records.filter(({ key }) => key === `${n}`).map(({ data }) => data)).toEqual([n, n + 100, n + 200]);
  expect(append.mock.calls.length).toBeLessThan(10);
});

it('an oversized outbox message fails and blocks only its own key', async () => {
  await add({ key: 'a', body: 'a'.repeat(600_000) }, { key: 'a', body: 1 }, { key: 'b', body: 2 });
  expect(await relayAll({ onError() {} })).toMatchObject([{ data: 2 }]);
  expect(await outbox.failing()).toMatchObject([{ key: 'a', reason: expect.stringContaining('bytes') }]);
});

it('an outbox allows several relays to one stream, but rejects a relay to a different stream', async () => {
  const [one, other] = ['a', 'b'].map((end) => streams.stream(`${'s'.repeat(64)}.${'g'.repeat(40)}${end}.dead`));
  await using _ = outbox.relay(toStream(one!));
  await outbox.relay(toStream(one!)).close();
  for (const stream of [orders, other!])
    expect(() => outbox.relay(toStream(stream))).toThrow(expect.objectContaining({ code: 'relay-conflict' }));
});

it('a relay to a stream with the same name on another engine is refused', async () => {
  const other = new Streams(overlay(streams.engine, { name: 'Redis' })).stream('orders');
  await using _ = outbox.relay(toStream(orders));
  expect(() => outbox.relay(toStream(other))).toThrow(expect.objectContaining({ code: 'relay-conflict' }));
});

it('`toStream` throws if its argument is not a stream', () => {
  expect(() => toStream(streams as never)).toThrow('what streams.stream(name) returns');
});
