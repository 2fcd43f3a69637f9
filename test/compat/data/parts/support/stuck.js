// Makes a consumer group stuck, without waiting for the 30 s that a record must keep failing.
import { systemClock } from 'quorate/core';
import { Streams } from 'quorate/stream';
import { until } from './tools.js';

/**
 * Consumes a stream with a handler that always throws `error` on the record `badId`. Resolves with the consumer once
 * the group's status shows that record. The consumer's clock is a minute slow during the first attempt.
 */
export async function failUntilStuck({ engine }, stream, group, badId, error = new Error('no tax number')) {
  let attempts = 0;
  const clock = { ...systemClock, wall: () => Date.now() - (attempts === 1 ? 60_000 : 0) };
  const handle = ({ id }) => {
    if (id !== badId) return;
    attempts++;
    throw error;
  };
  const options = { maxAttempts: Infinity, ttlMs: 4000, onError() {} };
  const consumer = new Streams(engine, { clock }).stream(stream).consume(group, handle, options);
  await until('the group is stuck', async () => (await consumer.group.status()).stuck?.length > 0);
  return consumer;
}
