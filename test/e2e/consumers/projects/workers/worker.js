// All objects are at module level. /NAME/N calls one of them with an upstream request of N milliseconds.
import { openApp } from 'quorate/app';
import { LeastConnections } from 'quorate/balancer';
import { ConnectionLimits, hedged } from 'quorate/balancer/layers';
import { Cache } from 'quorate/cache';
import { Mutex } from 'quorate/coordination';
import { balancedFetch } from 'quorate/http';
import {
  AdaptiveThrottle,
  Bulkhead,
  CircuitBreaker,
  ConcurrencyLimiter,
  Failover,
  Fallback,
  LeakyQueue,
  RateLimiter,
  RequestScheduler,
  Retry,
  TimeLimit,
  wrap,
} from 'quorate/resilience';

const upstream = async (ms, signal) => (await fetch(`http://up.test/${ms}`, { signal })).text();
const route = (object, call) => ({ call: (ms) => call(object, ms), status: () => object.status() });
const policy = (object) => route(object, (_, ms) => object.run((signal) => upstream(ms, signal)));
const client = (options, read = (response) => response.text()) =>
  route(balancedFetch({ servers: ['http://up.test'], ...options }), (api, ms) => api.fetch(`/${ms}`).then(read));
const oneAtATime = () => new ConnectionLimits(new LeastConnections(), { maxPerNode: 1 });

function cache(options) {
  let loads = 0;
  const load = (ms, { signal }) => upstream(ms, signal).then(() => `load ${++loads}`);
  return route(new Cache({ load, ...options }), (object, ms) => object.fetch(ms));
}

/** Only the first attempt takes `ms`. */
function repeat(object, ms) {
  let attempts = 0;
  return object.run((signal) => upstream(attempts++ === 0 ? ms : 0, signal));
}

const limit = new TimeLimit({ timeoutMs: 500 });
const routes = {
  limit: policy(limit),
  bulkhead: policy(new Bulkhead({ maxConcurrent: 1 })),
  limiter: policy(new ConcurrencyLimiter()),
  scheduler: policy(new RequestScheduler({ maxConcurrent: 1, targetDelayMs: 5000 })),
  impatient: policy(new RequestScheduler({ maxConcurrent: 1, queueTimeoutMs: 300 })),
  leaky: policy(new LeakyQueue({ limit: 1, windowMs: 100, maxWaitMs: 5000 })),
  rate: policy(new RateLimiter({ limit: 1, windowMs: 1000 })),
  throttle: policy(new AdaptiveThrottle()),
  breaker: policy(wrap(new CircuitBreaker({ minCalls: 1, openMs: 1000 }), limit)),
  fallback: policy(wrap(new Fallback({ use: () => 'ok' }), limit)),
  retry: route(wrap(new Retry({ idempotent: true }), limit), repeat),
  hedge: route(new LeastConnections(['a', 'b']), (balancer, ms) =>
    repeat({ run: (task) => hedged(balancer, (_, { signal }) => task(signal), { idempotent: true, delayMs: 50 }) }, ms),
  ),
  failover: route(new Failover({ targets: ['slow', 'fast'], idempotent: true }), (object, ms) =>
    object.run((target) => limit.run((signal) => upstream(target === 'slow' ? ms : 0, signal))),
  ),
  expiring: cache({ ttlMs: 200 }),
  refreshing: cache({ ttlMs: 200, staleWhileRevalidateMs: 60_000 }),
  shared: cache({}),
  loading: cache({ loadTimeoutMs: 500 }),
  client: client({ timeoutMs: 500 }),
  queued: client({ balancer: oneAtATime() }),
  streamed: client({ balancer: oneAtATime() }, (response) => response.body),
  checked: client({
    servers: ['http://up.test', 'http://down.test'],
    ejection: false,
    checks: { path: '/50', intervalMs: 50 },
  }),
  app: route(null, async () => {
    const app = await openApp('memory:');
    const queue = app.jobs.queue('calls');
    queue.work(() => new Mutex(app.store, 'lock').run(() => upstream(0)));
    return queue.result((await queue.add(null)).id).finally(() => app.close());
  }),
};

await new Bulkhead({ maxConcurrent: 1 }).run(() => 'a call outside any request');

export default {
  async fetch(request) {
    const [, name, argument] = new URL(request.url).pathname.split('/');
    if (argument === 'status') return Response.json(routes[name].status());
    return new Response(await routes[name].call(Number(argument)).catch((error) => error.code ?? error.stack));
  },
};
