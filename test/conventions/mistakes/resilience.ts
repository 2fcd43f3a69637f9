import {
  Degradation,
  DividedRateLimiter,
  Failover,
  isSafeToRepeat,
  RateLimiter,
  slidingCounter,
  wrap,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { untyped, type Mistakes } from '../mistake.ts';
const nothing = untyped(() => {});
const rule = { limit: 10, windowMs: 1000, clock: new VirtualClock() };
const degradation = (): Degradation => new Degradation({ levels: [1], features: { search: { offFrom: 1 } } });

export default {
  idempotent: [
    ['the string false', () => isSafeToRepeat(new Error('lost'), { idempotent: untyped('false') }), { gives: false }],
  ],
  'RateLimiter.allow': [
    [
      'a string as calls',
      () => {
        const limiter = new RateLimiter({ ...rule, algorithm: slidingCounter });
        return ['2', '3', '4'].map((calls) => limiter.consume('ann', untyped(calls)).remaining);
      },
      { gives: [8, 5, 1] },
    ],
    ['NaN as calls', () => new RateLimiter(rule).allow('ann', NaN), { refused: 'calls' }],
    ['NaN as now', () => new RateLimiter(rule).allow('ann', 1, NaN), { refused: 'now' }],
  ],
  setMembers: [['a string', () => new DividedRateLimiter(rule).setMembers(untyped('3')), { refused: 'members' }]],
  Degradation: [
    ['NaN as report', () => degradation().report(NaN), { refused: 'load' }],
    ['a string as setLevel', () => degradation().setLevel(untyped('1')), { refused: 'level' }],
    ['no key', () => degradation().run(nothing), { refused: 'key' }],
  ],
  Failover: [['no targets', () => new Failover({ targets: [] }), { refused: 'targets' }]],
  wrap: [['no policies', () => wrap().run(() => 7), { gives: 7 }]],
} satisfies Mistakes;
