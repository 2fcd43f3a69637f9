import { sleep } from '../../../src/core/waiting/index.ts';
import * as r from '../../../src/entries/resilience.ts';
import { Database } from '../../../src/entries/sql.ts';
import type { Row, RowFixture, Tables, WaitCheck } from '../table.ts';

type Runnable = Pick<r.Policy, 'run'>;

const never = (): Promise<never> => new Promise(() => {});
const RATE = { limit: 1, windowMs: 600_000 };
const NO_REDIS = { eval: () => Promise.reject(new Error('away')) };
const NO_DATABASE = new Database({ dialect: 'postgres', connect: NO_REDIS.eval });

/** A call that blocks in the policy, with a task that ignores the signal. */
const waitingIn = (make: (fixture: RowFixture) => Runnable, task: () => unknown = never): WaitCheck => ({
  prepare(fixture) {
    const policy = make(fixture);
    return { call: (options) => policy.run(task, options) };
  },
});

/** A row for a policy that never blocks itself, and passes the signal on to a blocking task. */
const passThroughRow = (make: (more: object) => Runnable): Row => ({
  make,
  waits: {
    run: {
      prepare: ({ clock }) => ({
        call: (options) => make({}).run((signal) => sleep(clock, Infinity, signal), options),
      }),
    },
  },
});

const queued: WaitCheck = {
  timesOut: 'timeout',
  async prepare({ clock, keep }) {
    const scheduler = keep(new r.RequestScheduler({ maxConcurrent: 1, clock }));
    const answer = await scheduler.acquire();
    return { call: (options) => scheduler.run(() => {}, options), answer };
  },
};

export default {
  'quorate/resilience': {
    plain: `PolicyOrderError RefusedError expressRateLimitStore gcra isOutOfTime isOwnFault isSafeToRepeat
      isSameEverywhere slidingCounter slidingLog`,
    rows: {
      AdaptiveThrottle: passThroughRow((more) => new r.AdaptiveThrottle(more)),
      Bulkhead: passThroughRow((more) => new r.Bulkhead({ maxConcurrent: 1, ...more })),
      CircuitBreaker: passThroughRow((more) => new r.CircuitBreaker(more)),
      ConcurrencyLimiter: passThroughRow((more) => new r.ConcurrencyLimiter(more)),
      Degradation: passThroughRow(
        (more) => new r.Degradation({ levels: [1], features: { '': { offFrom: 1 } }, ...more }),
      ),
      Fallback: passThroughRow((more) => new r.Fallback({ use: () => 1, ...more })),
      RateLimiter: passThroughRow((more) => new r.RateLimiter({ ...RATE, ...more })),
      Failover: passThroughRow((more) => {
        const failover = new r.Failover({ targets: ['a', 'b'], ...more });
        return { run: (task, options) => failover.run((_, signal) => task(signal), options) };
      }),
      DividedRateLimiter: {
        ...passThroughRow((more) => new r.DividedRateLimiter({ ...RATE, ...more })),
        fails: (options) => new r.DividedRateLimiter({ ...RATE, ...options }).setMembers(0),
      },
      RedisRateLimiter: {
        make: (more) => new r.RedisRateLimiter({ ...RATE, redis: NO_REDIS, ...more }),
        waits: {
          run: waitingIn(() => new r.RedisRateLimiter({ ...RATE, redis: { eval: never }, timeoutMs: 600_000 })),
        },
        fails: (options) => new r.RedisRateLimiter({ ...RATE, redis: NO_REDIS, ...options }).allow(),
      },
      SqlRateLimiter: {
        make: (more) => new r.SqlRateLimiter({ ...RATE, database: NO_DATABASE, ...more }),
        waits: {
          run: waitingIn(() => {
            const database = new Database({ dialect: 'postgres', connect: never });
            return new r.SqlRateLimiter({ ...RATE, database, timeoutMs: 600_000 });
          }),
        },
        fails: (options) => new r.SqlRateLimiter({ ...RATE, database: NO_DATABASE, ...options }).allow(),
      },
      LeakyQueue: {
        make: (more) => new r.LeakyQueue({ ...RATE, maxWaitMs: 0, ...more }),
        waits: {
          run: waitingIn(({ keep }) => {
            const queue = keep(new r.LeakyQueue({ ...RATE, maxWaitMs: RATE.windowMs }));
            void queue.run(() => {});
            return queue;
          }),
        },
      },
      RequestScheduler: {
        make: (more) => new r.RequestScheduler({ maxConcurrent: 1, ...more }),
        waits: { run: queued, acquire: 'run calls it' },
      },
      Retry: {
        make: (more) => new r.Retry(more),
        waits: {
          run: waitingIn(
            () => new r.Retry({ idempotent: true, backoffMs: 600_000, maxBackoffMs: 600_000 }),
            () => Promise.reject(new Error('failed')),
          ),
        },
      },
      RetryBudget: { make: (more) => new r.RetryBudget(more) },
      TimeLimit: {
        make: (more) => new r.TimeLimit({ timeoutMs: 1, ...more }),
        waits: { run: waitingIn(() => new r.TimeLimit({ timeoutMs: 600_000 })) },
      },
      wrap: { waits: { run: waitingIn(() => r.wrap(new r.Retry(), new r.TimeLimit({ timeoutMs: 600_000 }))) } },
      aimd: { make: r.aimd },
      gradient2: { make: r.gradient2 },
      vegas: { make: r.vegas },
    },
  },
} satisfies Tables;
