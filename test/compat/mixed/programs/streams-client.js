// A client of scenarios/streams.mjs. With a client of the other version it shares a stream, a consumer group and an
// aggregate.
import assert from 'node:assert/strict';
import { Aggregate } from 'quorate/stream';
import { connectStreams } from 'quorate/stream/node';
import { app } from './app.js';
import { settings, timeoutMs } from './ipc.js';

const { id, members, secret } = settings;
const streams = app?.streams ?? (await connectStreams({ members, secret, timeoutMs }));
const feed = streams.stream('feed', { partitions: 3 });
/** Each partition gets at least one of these keys. */
const KEYS = ['k0', 'k1', 'k2', 'k3', 'k4', 'k5', 'Kovač 😀'];
const counter = () =>
  new Aggregate(streams.stream('events', { versioned: true }), {
    initial: () => [],
    decide: (_, numbers) => ({ number: numbers.length }),
    evolve: (numbers, { number }) => [...numbers, number],
  });
const shared = counter();
const handled = new Set();
const consumer = feed.consume('both', (record) => void handled.add(record.id));
const upTo = (length) => Array.from({ length }, (_, number) => number);

export async function round(number) {
  await feed.append(KEYS.map((key) => ({ id: `${id}-${key}-${number}`, key, data: number, headers: { by: id } })));
  await shared.execute('count', null, { id: `${id}-${number}` });
}

/**
 * Verifies the stream from the start, and returns the number of records.
 * @param rounds - the round count of each client, by id
 */
async function verify(rounds) {
  const records = [];
  for await (const record of feed.read()) records.push(record);
  for (const key of KEYS) {
    const ofKey = records.filter((record) => record.key === key);
    assert.equal(new Set(ofKey.map(({ partition }) => partition)).size, 1, `both versions put ${key} in one partition`);
    for (const [client, count] of Object.entries(rounds)) {
      const numbers = ofKey.filter(({ headers }) => headers.by === client).map(({ data }) => data);
      assert.deepEqual(numbers, upTo(count), `each record of the ${client} client is there once, in order`);
    }
  }
  assert.deepEqual(
    (await counter().load('count')).state,
    upTo(rounds.old + rounds.new),
    'each command saw all before it',
  );
  return records.length;
}

export const questions = {
  verify,
  handled: () => consumer.group.untilCaughtUp({ timeoutMs }).then(() => [...handled]),
};
