import { describe, expect, it } from 'vitest';
import { RoundRobin } from 'quorate/balancer';
import { retrying } from 'quorate/balancer/layers';
import { Hints } from 'quorate/quorum';
import { aimd, CircuitBreaker, Retry } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { resolveOptions as resolveSessionOptions } from '../../src/host/sessions/session-options.ts';
import { createRestartBackoff } from '../../src/tools/supervisor/restarts/restart-backoff.ts';
import { ServerPool } from '../../src/traffic/http/server-pool.ts';
import { parseName } from '../../src/traffic/tcp/node/options.ts';

describe('an explicit option that conflicts with the default of another option', () => {
  it.each(['Retry', 'retrying'])('%s honours a `backoffMs` above the default maximum', async (name) => {
    const clock = new VirtualClock();
    const options = { idempotent: true, backoffMs: 10_000, random: () => 0.5, clock };
    const task = async () => clock.now() || Promise.reject(new Error('down'));
    const call = name === 'Retry' ? new Retry(options).run(task) : retrying(new RoundRobin(['a', 'b']), task, options);
    await clock.run(10_000);
    expect(await call).toBe(7500);
  });

  it.each(['attemptTimeoutMs', 'connectTimeoutMs'])(
    '`ServerPool` raises its default timeout to a larger %s',
    async (name) => {
      const parts = { name: 'pool', checks: undefined, parseName };
      const pool = new ServerPool({ servers: [], [name]: 90_000 }, parts);
      expect(pool.timeoutMs).toBe(90_000);
      await pool.close();
    },
  );

  it('`CircuitBreaker` honours a `maxOpenMs` below the default open time', () => {
    const breaker = new CircuitBreaker({ maxOpenMs: 700, minCalls: 1, random: () => 0, clock: new VirtualClock() });
    breaker.leave(breaker.enter(), 'failed');
    expect(breaker.status().retryAfterMs).toBe(700);
  });

  it('`Hints` honours a `maxHintsPerMember` above the default total limit', () => {
    const entries = Array.from({ length: 10_001 }, (_, i) => ['a', i] as const);
    expect(new Hints({ maxHintsPerMember: 20_000, entries }).status().hints).toBe(10_001);
  });

  it('`aimd` clamps its initial limit to an explicit `min` or `max`', () => {
    expect([aimd({ min: 300 }).limit, aimd({ max: 5 }).limit]).toEqual([300, 5]);
  });

  it('the restart backoff honours a `firstMs` or `maxMs` outside the default range', () => {
    expect([createRestartBackoff({ firstMs: 90_000 })(2), createRestartBackoff({ maxMs: 70 })(2)]).toEqual([
      90_000, 70,
    ]);
  });
});

it('`CircuitBreaker` raises its default probe timeout to a larger explicit `slowCallMs`', async () => {
  const clock = new VirtualClock();
  const breaker = new CircuitBreaker({ slowCallMs: 30_000, openMs: 100, minCalls: 1, clock });
  breaker.leave(breaker.enter(), 'failed');
  clock.advance(1000);
  await breaker.run(() => {
    clock.advance(20_000);
    breaker.enter(); // a further call checks whether the probe has timed out
  });
  expect(breaker.status().state).toBe('closed');
});

it("a session's default `maxPauseMs` is raised to a larger explicit `minPauseMs`", () => {
  expect(resolveSessionOptions({ minPauseMs: 5000 }).rules.maxPauseMs).toBe(5000);
});
