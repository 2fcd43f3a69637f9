// A shared rate limit whose key `charge` has taken into a debt of sixty years.
import assert from 'node:assert/strict';
import { RedisRateLimiter, SqlRateLimiter } from 'quorate/resilience';
import { DAY_MS, same } from '../tools.js';

const YEAR_MS = 365 * DAY_MS;
/** Earns one token per year. */
const RULE = {
  name: 'tokens',
  limit: 2,
  windowMs: 2 * YEAR_MS,
  allowDebt: true, // Previous release: 1.1.0 needs it after a rollback. This version ignores it, with a warning.
  whenAway: 'refuse',
  timeoutMs: 60_000,
};

const limiterOf = (app, redis) =>
  redis ? new RedisRateLimiter({ ...RULE, redis }) : new SqlRateLimiter({ ...RULE, database: app.database });

/** The date at which the key has its full limit again. Unlike the debt, it does not change as time passes. */
const readFullAt = async (limiter) => Date.now() + (await limiter.look('ann')).resetMs;

export const stored = [];

export async function make(app, { redis }) {
  const limiter = limiterOf(app, redis);
  await limiter.charge('ann', 62);
  const fullAt = await readFullAt(limiter);
  assert.ok(fullAt > Date.now() + 61 * YEAR_MS, 'the debt is stored');
  return { fullAt };
}

export async function check(app, { fullAt }, { redis }) {
  const limiter = limiterOf(app, redis);
  const addedTokens = async () => Math.round(((await readFullAt(limiter)) - fullAt) / YEAR_MS);
  same(await addedTokens(), 0, 'the change of the stored debt');
  same(await limiter.allow('ann'), false, 'a call of the key in debt');
  await limiter.charge('ann', 3);
  same(await addedTokens(), 3, 'the change of the debt after another charge');
  await limiter.reset('ann');
  same(await limiter.allow('ann'), true, 'a call after a reset');
}
