// The counts of shared rate limits, with and without a name, on any engine.
import { KEEP_MS, same } from './tools.js';

/** Refills one call every thirty years. */
const RULE = { limit: 3, windowMs: 3 * KEEP_MS, whenAway: 'refuse', timeoutMs: 60_000 };
const KEYS = ['ann', 'Kovač 😀 {a:b}%', 'long'.repeat(300)];

/** Each limiter consumes a different amount per key, so that mixing up two limiters changes the counts. */
const limitsOf = (create) => [create(RULE), create({ ...RULE, name: 'logins' }), create({ ...RULE, name: 'mails' })];

export async function makeLimits(create) {
  const remaining = [];
  for (const [turn, limiter] of limitsOf(create).entries()) {
    const results = await Promise.all(KEYS.map((key, at) => limiter.consume(key, 1 + ((turn + at) % 3))));
    remaining.push(results.map((result) => result.remaining));
  }
  return { remaining };
}

export async function checkLimits(create, { remaining }) {
  for (const [turn, limiter] of limitsOf(create).entries()) {
    const passed = async (key) => (await Promise.all([1, 2, 3].map(() => limiter.allow(key)))).filter(Boolean).length;
    same(await Promise.all(KEYS.map(passed)), remaining[turn], 'the calls that were left');
  }
}
