// Which errors policies repeat, send elsewhere and count.
import assert from 'node:assert/strict';
import { RequestError } from 'quorate/host';
import { CircuitBreaker, Failover, Retry } from 'quorate/resilience';
import { done } from '../../../program-support/tools.js';

const refusal = (status, headers) => Object.assign(new Error(`status ${status}`), { response: { status, headers } });
const quick = { idempotent: true, backoffMs: 0, maxBackoffMs: 5 };

async function attempts(policy, error) {
  let count = 0;
  await assert.rejects(
    policy.run(() => {
      count++;
      throw error;
    }),
  );
  return count;
}

for (const error of [
  ...[401, 403, 404, 409, 429, 501].map((status) => refusal(status)),
  refusal(503, { 'retry-after': '600' }),
  ...['not-found', 'conflict', 'unauthenticated', 'rate-limited'].map((code) => new RequestError(code, code)),
]) {
  assert.equal(await attempts(new Retry(quick), error), 3, error.message);
  assert.equal(await attempts(new Failover({ targets: ['x', 'y', 'z'], idempotent: true }), error), 3, error.message);
  const breaker = new CircuitBreaker();
  await attempts(breaker, error);
  assert.equal(breaker.status().failures, 1, error.message);
}

for (const rule of ['isRetryable', 'wasNotDone']) {
  assert.equal(await attempts(new Retry({ ...quick, [rule]: () => true }), new RequestError('invalid-input', '')), 3);
}

const afterResets = new Retry({ ...quick, isRetryable: (error) => error.cause.code === 'ECONNRESET' });
assert.equal((await afterResets.run(() => new Response(null, { status: 503 }))).status, 503);
done();
