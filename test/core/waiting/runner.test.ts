import { expect, it, vi } from 'vitest';
import { systemClock } from '../../../src/core/system.ts';
import { FinalError, RetryLaterError, decideRetry } from '../../../src/core/waiting/retry-decision.ts';
import { Attempt, checkMaxStuck, Runner } from '../../../src/core/waiting/runner.ts';

const rules = { backoffMs: 10, maxBackoffMs: 10 };

it('Runner starts handlers in order, and yields to the event loop every 10 ms', async () => {
  const events: unknown[] = [];
  let now = 0;
  const soon = (call: () => void) => void setImmediate(() => (events.push('turn'), call()));
  const clock = { now: () => now, wall: () => now, after: () => () => {}, soon };
  const runner = new Runner({ name: 'it', clock, timeoutMs: Infinity, report: vi.fn() });
  await Promise.all(
    [1, 2, 3, 4, 5].map((id) => runner.run({ what: 'it', stuckWaitMs: 0 }, () => (events.push(id), (now += 5)))),
  );
  expect(events).toEqual([1, 2, 'turn', 3, 4, 'turn', 5]);
});

it.each([
  [new Error('declined'), 'declined'],
  [Object.defineProperty(new Response(), 'redirected', { value: true }), 'was redirected'],
  [new Response(null, { status: 404 }), 'the handler was answered with HTTP status 404'],
])('an attempt fails if its handler returns %o', async (result, message) => {
  const runner = new Runner({ name: 'the handler', clock: systemClock, timeoutMs: Infinity, report: vi.fn() });
  await expect(runner.run({ what: 'it', stuckWaitMs: 0 }, () => result)).rejects.toThrow(message);
});

it('`maxStuckMs` defaults to ten times the handler timeout, with a minimum of ten minutes', () => {
  expect([1, 70_000, Infinity].map((ms) => checkMaxStuck(undefined, ms))).toEqual([600_000, 700_000, Infinity]);
});

it("serializing a handler's argument does not create its lazy `signal`", () => {
  const attempt = new Attempt();
  expect([JSON.stringify(attempt.addSignalTo({ id: 7 })), attempt.hasSignal]).toEqual(['{"id":7}', false]);
});

it('decideRetry reuses the last delay in `pausesMs`, and gives up at `maxAttempts`', () => {
  const verdicts = [1, 2, 3].map((attempt) =>
    decideRetry(null, attempt, { ...rules, pausesMs: [3, 7], maxAttempts: 3 }),
  );
  expect(verdicts.map(({ backoffMs, isDead }) => `${backoffMs} ${isDead}`)).toEqual(['3 false', '7 false', '7 true']);
});

it('a RetryLaterError postpones work by at least 1 ms, unless wrapped in a FinalError', () => {
  const cause = new RetryLaterError({ delayMs: 0 });
  const errors = [
    new Error('wrapped', { cause }),
    new FinalError('no', { cause }),
    new RetryLaterError({ delayMs: 2.5 }),
  ];
  expect(errors.map((error) => decideRetry(error, 1, rules).postponeMs)).toEqual([1, undefined, 3]);
  expect(() => new RetryLaterError({ delayMs: NaN })).toThrow('delayMs');
});

it('decideRetry retries an error whose `cause` getter throws', () => {
  const error = Object.defineProperty(new Error('odd'), 'cause', { get: () => JSON.parse('') as never });
  expect(decideRetry(error, 1, rules).isDead).toBe(false);
});
