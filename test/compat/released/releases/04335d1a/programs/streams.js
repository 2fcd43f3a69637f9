// Streams as the guide shows them, in memory and in SQLite: positions, versions, groups, dead letters, exactly once, an outbox.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import { sqliteDatabase } from 'quorate/sql';
import { FinalError, memoryStreams, toStream } from 'quorate/stream';
import { sqlStreams } from 'quorate/stream/sql';
import { Outbox } from 'quorate/transaction';
import { z } from 'zod';
import { done, fails, hasFields } from '../../../program-support/tools.js';

async function dataOf(records) {
  const all = [];
  for await (const { data } of records) all.push(data);
  return all;
}

async function reading(streams) {
  const orders = streams.stream('orders', { schema: z.number() });
  const { position } = await orders.append({ id: 'one', key: 'ann', data: 1, headers: { by: 'web' } });
  await orders.append([{ id: 'one', key: 'ann', data: 1 }, { data: 2 }, { data: 3 }]);
  await fails(() => orders.append([{ data: 4 }, { data: 'five' }]), 'invalid-input');
  assert.deepEqual(await dataOf(orders.read({ from: new Date(0) })), [1, 2, 3]);
  assert.deepEqual(await dataOf(orders.read({ from: position })), [2, 3]);
  const following = orders.read({ from: (await orders.status()).end, follow: true });
  await orders.append({ data: 6 });
  for await (const record of following) {
    hasFields(record, { id: 'string', key: 'null', partition: 'number', position: 'string', headers: 'object' });
    assert.deepEqual([record.offset, record.data], [3, 6]);
    break;
  }
  await fails(() => streams.stream('orders', { partitions: 2 }).append({ data: 1 }), 'layout-differs');
  await orders.trim('end');
  await fails(() => dataOf(orders.read({ from: position })), 'trimmed');

  const events = streams.stream('events', { versioned: true });
  await fails(() => dataOf(events.read({ from: position })), 'foreign-position');
  assert.equal((await events.append({ key: 'ann', data: 'a' }, { expected: 0 })).version, 1);
  await fails(() => events.append({ key: 'ann', data: 'b' }, { expected: 0 }), 'conflict');
  assert.deepEqual(await dataOf(events.readKey('ann')), ['a']);
}

async function consuming(streams) {
  const hooks = streams.stream('hooks', { partitions: 3 });
  await hooks.append(['down', 'final', 'fine'].map((data) => ({ key: 'ann', data })));
  const attempts = [];
  let errors = { down: new Error('status 503'), final: new FinalError('refused') };
  const handler = ({ data }) => attempts.push(data) && errors[data] && Promise.reject(errors[data]);
  const consumer = hooks.consume('send', handler, { maxAttempts: 3, backoffMs: 1, onError: () => {} });
  const { group } = consumer;
  await group.untilCaughtUp();
  assert.deepEqual(attempts.splice(0), ['down', 'down', 'down', 'final', 'fine']);
  assert.deepEqual(
    (await group.deadLetters()).map(({ error }) => error),
    ['status 503', 'refused'],
  );
  errors = {};
  await consumer.replayDead();
  assert.deepEqual(attempts.splice(0), ['down', 'final']);
  await group.seek('start');
  await group.untilCaughtUp();
  assert.deepEqual(attempts, ['down', 'final', 'fine']);
  await consumer.close();
}

async function exactlyOnce(streams) {
  const database = sqliteDatabase(new Sqlite(':memory:'));
  await database.connection((query) => query('CREATE TABLE paid (total integer)'));
  const payments = streams.stream('payments', { partitions: 3 });
  const outbox = new Outbox(database);
  await outbox.createTable();
  for (const body of [1, 2, 3]) await database.transaction((query) => outbox.add(query, { key: 'ann', body }));
  const relay = outbox.relay(toStream(payments));
  await relay.idle();
  await relay.close();
  let calls = 0;
  const handler = async ({ data }, { query }) => {
    await query('INSERT INTO paid VALUES (?)', [data]);
    if (++calls === 2) throw new Error('after the write');
  };
  await payments.consume('revenue', handler, { database, backoffMs: 1, onError: () => {} }).group.untilCaughtUp();
  const rows = await database.connection((query) => query('SELECT total FROM paid'));
  assert.deepEqual(
    rows.map(({ total }) => Number(total)),
    [1, 2, 3],
  );
}

for (const streams of [memoryStreams(), sqlStreams({ database: sqliteDatabase(new Sqlite(':memory:')) })]) {
  for (const use of [reading, consuming, exactlyOnce]) await use(streams);
  await streams.close();
}
done();
