import {
  AdaptiveThrottle,
  Bulkhead,
  CircuitBreaker,
  ConcurrencyLimiter,
  Degradation,
  DividedRateLimiter,
  Failover,
  Fallback,
  isSafeToRepeat,
  LeakyQueue,
  RateLimiter,
  RedisRateLimiter,
  Retry,
  RetryBudget,
  slidingCounter,
  vegas,
  wrap,
  type Policy,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { untyped, type Mistake, type Mistakes } from '../mistake.js';

const no = untyped(() => Promise.resolve(false));
const nothing = untyped(() => {});
const promise = untyped(Promise.resolve(false));
const rule = { limit: 10, windowMs: 1000, clock: new VirtualClock() };
const fail = (policy: Policy): Promise<unknown> => policy.run(() => Promise.reject(new Error('down'))).catch(() => {});
const degradation = (): Degradation => new Degradation({ levels: [1], features: { search: { offFrom: 1 } } });

const wrongResults = (warns: string, use: (given: never) => unknown): Mistake[] => [
  ['returns undefined', () => use(nothing), { warns }],
  ['is async', () => use(no), { warns }],
];

const wrongKeys = (make: () => Policy): Mistake[] => [
  ['a promise', () => make().run(nothing, { key: promise }), { warns: 'key of a limit' }],
  ['a list', () => make().run(nothing, { key: untyped(['ann']) }), { warns: 'key of a limit' }],
];

export default {
  idempotent: [
    ['the text false', () => isSafeToRepeat(new Error('lost'), { idempotent: untyped('false') }), { gives: false }],
    ['a function', () => isSafeToRepeat(new Error('lost'), { idempotent: no }), { warns: 'idempotent' }],
  ],
  wasNotDone: [
    ['is true', () => fail(new Retry({ wasNotDone: untyped(true) })), { warns: 'wasNotDone' }],
    ['is async', () => fail(new Retry({ wasNotDone: no })), { warns: 'wasNotDone' }],
  ],
  isRetryable: [
    ['is async', () => fail(new Retry({ idempotent: true, backoffMs: 0, isRetryable: no })), { warns: 'isRetryable' }],
  ],
  applies: [['is async', () => fail(new Fallback({ use: nothing, applies: no })), { warns: 'applies' }]],
  isDrop: [['is async', () => fail(new ConcurrencyLimiter({ isDrop: no })), { warns: 'isDrop' }]],
  'CircuitBreaker judge': wrongResults('judge', (judge) => fail(new CircuitBreaker({ judge }))),
  'AdaptiveThrottle judge': wrongResults('judge', (judge) => fail(new AdaptiveThrottle({ judge }))),
  'CircuitBreaker random': wrongResults('random', (random) => fail(new CircuitBreaker({ minCalls: 1, random }))),
  'Retry random': wrongResults('random', (random) => fail(new Retry({ idempotent: true, random }))),
  'vegas random': wrongResults('random', (random) => vegas({ random })),
  'RetryBudget now': wrongResults('now', (now) => new RetryBudget({ now }).deposit()),
  CircuitBreaker: [
    ['false for leave', () => new CircuitBreaker().leave(1, untyped(false)), { warns: 'leave' }],
    ['undefined for force', () => new CircuitBreaker().force(untyped(undefined)), { refused: 'state' }],
  ],
  'ConcurrencyLimiter.leave': [
    [
      'no duration',
      () => {
        const limiter = new ConcurrencyLimiter();
        limiter.enter();
        limiter.leave(untyped(undefined), 'succeeded');
      },
      { warns: 'rttMs' },
    ],
  ],
  'RateLimiter.allow': [
    [
      'a text for calls',
      () => {
        const limiter = new RateLimiter({ ...rule, algorithm: slidingCounter });
        return ['2', '3', '4'].map((calls) => limiter.consume('ann', untyped(calls)).remaining);
      },
      { gives: [8, 5, 1] },
    ],
    ['NaN for calls', () => new RateLimiter(rule).allow('ann', NaN), { refused: 'calls' }],
    ['NaN for now', () => new RateLimiter(rule).allow('ann', 1, NaN), { refused: 'now' }],
  ],
  'RateLimiter key': wrongKeys(() => new RateLimiter(rule)),
  'DividedRateLimiter key': wrongKeys(() => new DividedRateLimiter(rule)),
  'RedisRateLimiter key': wrongKeys(
    () => new RedisRateLimiter({ limit: 3, windowMs: 1000, redis: { eval: () => Promise.resolve(0) } }),
  ),
  'LeakyQueue key': wrongKeys(() => new LeakyQueue({ ...rule, maxWaitMs: 1 })),
  'Bulkhead key': wrongKeys(() => new Bulkhead({ maxConcurrent: 3 })),
  setMembers: [['a text', () => new DividedRateLimiter(rule).setMembers(untyped('3')), { refused: 'members' }]],
  Degradation: [
    ['NaN for report', () => degradation().report(NaN), { refused: 'load' }],
    ['a text for setLevel', () => degradation().setLevel(untyped('1')), { refused: 'level' }],
    ['a promise for setFeature', () => degradation().setFeature('search', promise), { warns: 'isOn' }],
    ['no key', () => degradation().run(nothing), { refused: 'key' }],
  ],
  Failover: [
    ['no targets', () => new Failover({ targets: [] }), { refused: 'targets' }],
    [
      'a promise for setAvailable',
      () => new Failover({ targets: ['a'] }).setAvailable('a', promise),
      { warns: 'isAvailable' },
    ],
  ],
  wrap: [
    ['undefined', () => wrap(untyped(undefined)), { refused: 'policy 1' }],
    ['no policies', () => wrap().run(() => 7), { gives: 7 }],
  ],
} satisfies Mistakes;
