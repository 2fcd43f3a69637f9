// Protection against overload: limits, breakers, retries, and the order in which they are put together.
import assert from 'node:assert/strict';
import * as resilience from 'quorate/resilience';
import { done, fails, hasFields } from '../../../program-support/tools.js';

const {
  Bulkhead,
  CircuitBreaker,
  ConcurrencyLimiter,
  Degradation,
  DividedRateLimiter,
  Failover,
  Fallback,
  LeakyQueue,
} = resilience;
const { PolicyOrderError, RateLimiter, RefusedError, RequestScheduler, Retry, TimeLimit, wrap } = resilience;
const down = () => Promise.reject(new Error('down'));
const allowed = (limiter, key, times) => Array.from({ length: times }, () => limiter.allow(key)).filter(Boolean).length;

let attempts = 0;
const policy = wrap(
  new Retry({ idempotent: true, backoffMs: 1 }),
  new CircuitBreaker(),
  new TimeLimit({ timeoutMs: 10_000 }),
);
assert.equal(
  await policy.run(async (signal) => (++attempts < 3 ? down() : `hello, ${signal.aborted}`)),
  'hello, false',
);
await assert.rejects(
  new Retry().run(() => (attempts++, down())),
  /down/,
);
assert.equal(attempts, 4, 'what may have happened is not repeated');
assert.throws(() => wrap(new CircuitBreaker(), new Fallback({ use: () => null })), PolicyOrderError);
await fails(() => new TimeLimit({ timeoutMs: 5 }).run(() => new Promise(() => {})), 'timeout', 'unknown');

const HOUR = 3_600_000;
for (const algorithm of [undefined, resilience.slidingLog]) {
  const limiter = new RateLimiter({ limit: 4, windowMs: HOUR, ...(algorithm ? { algorithm } : { burst: 4 }) });
  assert.deepEqual([allowed(limiter, 'ann', 10), allowed(limiter, 'bob', 10)], [4, 4]);
  assert.ok(limiter.look('ann').retryAfterMs > 0);
  assert.ok(
    (await fails(() => limiter.run(() => 1, { key: 'ann' }), 'rate-limited', 'failed')) instanceof RefusedError,
  );
  limiter.setLimit({ limit: 20, windowMs: HOUR, ...(algorithm ? {} : { burst: 20 }) });
  assert.equal(allowed(limiter, 'ann', 30), 16);
}
const divided = new DividedRateLimiter({ limit: 8, windowMs: HOUR, members: 4 });
assert.equal(allowed(divided, 'ann', 10), 2);

const breaker = new CircuitBreaker({ windowMs: HOUR, openMs: HOUR, maxOpenMs: HOUR });
for (let i = 0; i < 20; i++) await assert.rejects(breaker.run(down), /down/);
assert.ok((await fails(() => breaker.run(() => 1), 'circuit-open', 'failed')).retryAfterMs > 0);
hasFields(breaker.status(), {
  state: 'string',
  forced: 'boolean',
  calls: 'number',
  failures: 'number',
  refused: 'number',
});
assert.equal(await wrap(new Fallback({ use: () => 'the last price' }), breaker).run(() => 1), 'the last price');
breaker.force('closed');
assert.notEqual(breaker.enter(), 0);

const bulkhead = new Bulkhead({ maxConcurrent: 2, maxPerKey: 1 });
await bulkhead.run(() => fails(() => bulkhead.run(() => 1, { key: 'ann' }), 'overloaded', 'failed'), { key: 'ann' });
const scheduler = new RequestScheduler({ maxConcurrent: 1 });
const order = [];
await Promise.all([3, 7, 0].map((priority) => scheduler.run(async () => order.push(priority), { priority })));
assert.deepEqual(order, [3, 0, 7]);
assert.equal(await new ConcurrencyLimiter().run(() => 'through'), 'through');
assert.equal(await new LeakyQueue({ limit: 100, windowMs: 1000, maxWaitMs: 1000 }).run(() => 'through'), 'through');

const degradation = new Degradation({
  levels: [0.7, 0.9],
  features: { recommendations: { offFrom: 1, fallback: () => [] }, search: { offFrom: 2 } },
});
degradation.report(0.8);
assert.deepEqual(
  [
    await degradation.run(() => ['a book'], { key: 'recommendations' }),
    await degradation.run(() => 'found', { key: 'search' }),
  ],
  [[], 'found'],
);
const regions = new Failover({ targets: ['eu', 'us'], failback: 'manual', idempotent: true });
assert.equal(await regions.run((region) => (region === 'eu' ? down() : `from ${region}`)), 'from us');
done();
