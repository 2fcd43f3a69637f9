import { expect, it, vi } from 'vitest';
import { sleep } from '../../../../src/core/waiting/index.ts';
import { VirtualClock } from '../../../../src/entries/testing.ts';
import { connectClient, Connection } from '../../../../src/services/stream/kafka/connection.ts';
import { fromKafka } from '../../../../src/services/stream/kafka/errors.ts';

function open() {
  const clock = new VirtualClock();
  const client = { connect: vi.fn(async () => {}), disconnect: vi.fn(async () => {}) };
  return { clock, client, connection: new Connection(clock, () => connectClient(client)) };
}

it('a Kafka client that fails to connect is disconnected, and the next call connects again', async () => {
  const { client, connection } = open();
  client.connect.mockRejectedValueOnce(new Error('refused'));
  await expect(connection.use(async () => 1)).rejects.toThrow('refused');
  expect(client.disconnect).toHaveBeenCalledOnce();
  expect(await connection.use(async () => 2)).toBe(2);
});

it('a Kafka connection keeps the new client when a call on the previous client fails late', async () => {
  const { client, connection } = open();
  const late = Promise.withResolvers<void>();
  const call = connection.use(() => late.promise);
  await expect(connection.use(() => Promise.reject(new Error('first')))).rejects.toThrow('first');
  await connection.use(async () => {});
  late.reject(new Error('late'));
  await expect(call).rejects.toThrow('late');
  await connection.use(async () => {});
  expect(client.connect).toHaveBeenCalledTimes(2);
});

it('`close` waits for in-flight calls before disconnecting, and rejects new calls', async () => {
  const { clock, client, connection } = open();
  for (const ms of [10, 30, 20]) void connection.use(() => sleep(clock, ms));
  const closed = connection.close().then(() => client.disconnect.mock.calls.length);
  await clock.run(29);
  expect(client.disconnect).not.toHaveBeenCalled();
  await clock.run(1);
  expect(await closed).toBe(1);
  await expect(connection.use(async () => {})).rejects.toMatchObject({ code: 'closed' });
});

it.each([
  ['SASL_AUTHENTICATION_FAILED', 'unauthorized'],
  ['RECORD_LIST_TOO_LARGE', 'too-large'],
  ['INVALID_SESSION_TIMEOUT', 'not-supported'],
  ['INCONSISTENT_GROUP_PROTOCOL', 'conflict'],
  ['INVALID_RECORD', 'invalid-input'],
  ['TOPIC_DELETION_DISABLED', 'not-supported'],
  ['NOT_ENOUGH_REPLICAS', 'unavailable'],
])('a Kafka connection maps the Kafka error %s to %s, however it is nested', (type, code) => {
  const error = Object.assign(new Error('inner'), { type });
  for (const holder of [
    { cause: error },
    { errors: [new Error('other'), error] },
    { groups: [{}, { error }] },
    { partitions: [{}, { error }] },
  ])
    expect(fromKafka(Object.assign(new Error('outer'), holder)).code).toBe(code);
});
