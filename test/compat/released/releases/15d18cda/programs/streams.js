// `actualVersion`, and two results that differ from 0.3.0.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import { RetryLaterError } from 'quorate/jobs';
import { done } from '../../../program-support/tools.js';

const app = await openApp('memory:');
const orders = app.streams.stream('orders', { partitions: 1, versioned: true });

// An id identifies a retry only together with its key.
for (const key of ['ann', 'bob', 'bob']) await orders.append({ key, id: 'request-1', data: 1 }, { expected: 0 });
const keys = [];
for await (const { key } of orders.read()) keys.push(key);
assert.deepEqual(keys, ['ann', 'bob']);
await assert.rejects(orders.append({ key: 'ann', data: 2 }, { expected: 0 }), { code: 'conflict', actualVersion: 1 });

// Postponing does not count as an attempt.
const attempts = [];
const consumer = orders.consume('billing', ({ key }, { attempt }) => {
  if (key === 'ann' && attempts.push(attempt) < 3) throw new RetryLaterError({ delayMs: 10 });
});
await consumer.group.untilCaughtUp();
assert.deepEqual(attempts, [1, 1, 1]);
await app.close();
done();
