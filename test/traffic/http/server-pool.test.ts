import { describe, expect, it } from 'vitest';
import { VirtualClock } from 'quorate/testing';
import { HttpAttempts } from '../../../src/traffic/http/attempts.js';
import { ServerPool } from '../../../src/traffic/http/server-pool.js';

const GET = { url: '/', method: 'GET', headers: {}, canRepeat: true };

function setUp(servers = ['a.test', 'b.test', 'c.test']) {
  const options = { servers, clock: new VirtualClock(), timeoutMs: 900, attemptTimeoutMs: 70, random: () => 0 };
  const pool = new ServerPool(options, {
    name: 'the pool',
    checks: undefined,
    stickyKey: undefined,
  });
  return { pool, turn: pool.pick(GET) };
}

it('re-adding a server updates its weight but keeps its in-flight count and drain state', async () => {
  const { pool, turn } = setUp(['a.test']);
  const drained = pool.drain('a.test');
  pool.setServers([{ url: 'a.test', weight: 3 }]);
  expect(pool.status()).toMatchObject([{ weight: 3, inFlight: 1, state: 'draining' }]);
  expect(() => pool.pick(GET)).toThrow('is draining');
  turn.done();
  await drained;
});

it("`attemptMs` never exceeds the request's remaining time", () => {
  const { pool } = setUp();
  expect([pool.attemptMs(GET, 30), pool.attemptMs(GET, 300), pool.attemptMs({ ...GET, method: 'POST' }, 300)]).toEqual([
    30, 70, 300,
  ]);
});

describe('a request that may have arrived', () => {
  function afterReset() {
    const { pool, turn } = setUp();
    const attempts = new HttpAttempts(pool, GET, 900, turn);
    return { attempts, second: attempts.afterError(turn, new Error('reset'), false) as typeof turn };
  }

  it('keeps the outcome `unknown` after a later attempt that was never sent', () => {
    const { attempts, second } = afterReset();
    void attempts.afterError(second, new Error('refused'), true);
    expect(attempts.error()).toMatchObject({ outcome: 'unknown', cause: { message: 'refused' } });
  });

  it('keeps the outcome `unknown` after a later attempt is refused', () => {
    const { attempts, second } = afterReset();
    attempts.afterAnswer(second, 503, 'draining; failed');
    expect(attempts.errorField('draining; failed')).toBe('draining; unknown');
  });
});

it.each([true, false])('a refused POST is retried only if its body can be resent: %s', (canRepeat) => {
  const { pool, turn } = setUp();
  const attempts = new HttpAttempts(pool, { ...GET, method: 'POST', canRepeat }, 900, turn);
  expect(attempts.afterAnswer(turn, 503, 'draining; failed') !== undefined).toBe(canRepeat);
});

it('a GET is retried on another server only for the statuses 502 to 504', () => {
  const repeated = [501, 502, 503, 504, 505].filter((status) => {
    const { pool, turn } = setUp();
    return new HttpAttempts(pool, GET, 900, turn).afterAnswer(turn, status) !== undefined;
  });
  expect(repeated).toEqual([502, 503, 504]);
});
