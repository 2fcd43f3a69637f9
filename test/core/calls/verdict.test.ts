import { describe, expect, it } from 'vitest';
import { MalformedError, meaningOf, OverloadedError, QuorateError, TimeoutError } from 'quorate/core';
import { RequestError } from 'quorate/host';
import {
  AdaptiveThrottle,
  CircuitBreaker,
  ConcurrencyLimiter,
  Fallback,
  RefusedError,
  Retry,
} from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';
import { isCallersMistake, isFinalError, isNotYet, isSameEverywhere } from '../../../src/core/calls/verdict.ts';
import { ERRORS } from '../../../src/core/error-table.ts';

/** Creates an error as a server would return it. */
const serverError = (code: string, outcome: 'failed' | 'unknown' = 'failed'): Error =>
  new QuorateError(code, code, { outcome });
const wrapped = (cause: Error): Error => new Error('wrapped', { cause });
const httpError = (fields: object): Error => Object.assign(new Error('refused'), fields);
const systemError = (code: string): Error => Object.assign(new Error(code), { code });

/** Returns a summary of how each policy reacts to an error by default. */
async function reactions(error: Error): Promise<string> {
  const fail = (): Promise<string> => Promise.reject(error);
  const isRepeated = async (idempotent: boolean): Promise<boolean> => {
    const retry = new Retry({ idempotent, backoffMs: 0 });
    await expect(retry.run(fail)).rejects.toBe(error);
    return retry.status().retries > 0;
  };
  let isDrop = false;
  const algorithm = { limit: 1, update: ({ dropped }: { dropped: boolean }) => void (isDrop = dropped) };
  const [breaker, throttle] = [new CircuitBreaker(), new AdaptiveThrottle()];
  for (const policy of [breaker, throttle, new ConcurrencyLimiter({ algorithm, minCalls: 1 })])
    await expect(policy.run(fail)).rejects.toBe(error);
  expect(throttle.status().accepted).toBeLessThanOrEqual(1 - breaker.status().failures);
  const fallback = new Fallback({ use: () => 'fallback', useWhenRefused: () => 'refused' });
  const all = [
    breaker.status().failures > 0 ? 'counts' : throttle.status().accepted === 0 && 'throttles',
    (isDrop as boolean) && 'drop',
    (await isRepeated(false)) ? 'repeats' : (await isRepeated(true)) && 'repeats-if-idempotent',
    await fallback.run(fail).catch(() => false),
  ];
  return all.filter(Boolean).join(' ');
}

describe('default error classification', () => {
  it.each<[string, Error, string]>([
    ['a bug in the task', new TypeError('bug'), 'counts repeats-if-idempotent fallback'],
    ['a timeout', new TimeoutError('it', 1), 'counts drop repeats-if-idempotent fallback'],
    [
      'a timeout after a refusal',
      new TimeoutError('it', 1, { cause: serverError('unreachable') }),
      'counts drop repeats-if-idempotent fallback',
    ],
    ['a refused connection', systemError('ECONNREFUSED'), 'counts repeats-if-idempotent fallback'],
    ['local file descriptor exhaustion', systemError('EMFILE'), 'repeats-if-idempotent fallback'],
    ['an overloaded server', serverError('overloaded'), 'counts drop repeats fallback'],
    ['a server-side rate limit', serverError('rate-limited'), 'throttles repeats fallback'],
    ['a custom RequestError', new RequestError('sold-out', 'no'), ''],
    [
      'a custom RequestError with an unknown outcome',
      new RequestError('half-done', 'no', { outcome: 'unknown' }),
      'counts repeats-if-idempotent fallback',
    ],
    ['status 404 from an HTTP client', httpError({ response: { status: 404 } }), ''],
    ['status 400', httpError({ statusCode: 400 }), ''],
    ['status 429', httpError({ status: 429 }), 'throttles repeats-if-idempotent fallback'],
    ['status 503', httpError({ response: { statusCode: 503 } }), 'counts drop repeats-if-idempotent fallback'],
    ['the exit status of a program', httpError({ status: 1 }), 'counts repeats-if-idempotent fallback'],
    ['a local rate limit', new RefusedError('rate-limited', 'no'), 'repeats refused'],
    ['a full local queue', new OverloadedError('it', 1), 'drop repeats refused'],
    ['an application error code', serverError('sold-out'), 'counts repeats fallback'],
    [
      'an application error code with an unknown outcome',
      serverError('sold-out', 'unknown'),
      'counts repeats-if-idempotent fallback',
    ],
    ['a conflict', serverError('conflict'), ''],
    ['a missing item', serverError('not-found'), ''],
    ["a third-party gRPC server's NOT_FOUND", serverError('not-found', 'unknown'), ''],
    ['a stopped server', serverError('closed'), 'counts repeats fallback'],
    ['a follower', serverError('not-leader'), 'repeats fallback'],
    ['a lost proposal', serverError('proposal-lost', 'unknown'), 'repeats-if-idempotent fallback'],
    ['an expired token', serverError('unauthenticated'), ''],
    ['invalid input with an unknown outcome', serverError('invalid-input', 'unknown'), ''],
    ['invalid input', serverError('invalid-input'), ''],
    ['a call that the server cannot read', serverError('malformed'), ''],
    ['a local parse error', new MalformedError('no'), 'counts repeats fallback'],
    [
      'an answer that cannot be read',
      new MalformedError('no', { outcome: 'unknown' }),
      'counts repeats-if-idempotent fallback',
    ],
  ])('classifies %s, whether thrown directly or as a cause', async (_, error, expected) => {
    expect(await reactions(error)).toBe(expected);
    expect(await reactions(wrapped(error))).toBe(expected);
  });

  it('retries a wrapped `missing-table` error only if the task is idempotent', async () => {
    expect(await reactions(serverError('missing-table'))).toBe('counts repeats fallback');
    expect(await reactions(wrapped(serverError('missing-table')))).toBe('counts repeats-if-idempotent fallback');
  });
});

const REFUSALS = `already-exists change-rejected command-rejected conflict failed-precondition invalid-input not-found
out-of-range permission-denied unauthenticated`.split(/\s/);

it('the error classifiers agree with the ERRORS table for every code and outcome', () => {
  const errors = [...Object.keys(ERRORS), 'sold-out', 'toString', ''].flatMap((code) =>
    (['failed', 'unknown'] as const).flatMap((outcome) =>
      [QuorateError, RequestError].map((Class) => new Class(code, code, { outcome })),
    ),
  );
  for (const own of [...errors, new MalformedError('bad')]) {
    const error = wrapped(own);
    const { kind, outcome, duration } = meaningOf(error);
    const isWrong = kind === 'wrong-call' && outcome === 'failed';
    const isCustom = own instanceof RequestError && outcome === 'failed' && !Object.hasOwn(ERRORS, own.code);
    const verdicts = [own.code, isSameEverywhere(error), isCallersMistake(error), isFinalError(error)];
    expect(verdicts).toEqual([
      own.code,
      isWrong,
      isWrong || isCustom || REFUSALS.includes(own.code),
      duration === 'final',
    ]);
    expect([own.code, isNotYet(error)]).toEqual([own.code, kind === 'not-yet']);
  }
});

it.each(['ECONNRESET', 'EMFILE'])("status 400 caused by %s is not the caller's mistake", (code) => {
  expect(isCallersMistake(httpError({ status: 400, cause: systemError(code) }))).toBe(false);
});

it("a ConcurrencyLimiter's drops and a Fallback's refusals agree with the error table for each code", async () => {
  for (const code of Object.keys(ERRORS)) {
    const error = new QuorateError(code, 'failed');
    const { kind, grpc, fault, duration } = meaningOf(error);
    let isDrop = false;
    const algorithm = { limit: 1, update: ({ dropped }: { dropped: boolean }) => void (isDrop = dropped) };
    const clock = new VirtualClock();
    const limiter = new ConcurrencyLimiter({ algorithm, minCalls: 1, windowMs: 1, clock });
    await limiter.run(() => (clock.advance(10), Promise.reject(error))).catch(() => {});
    expect([code, isDrop]).toEqual([code, grpc === 4 || (kind === 'busy' && grpc === 8)]);
    expect([code, fault === 'caller' && duration === 'temporary']).toEqual([code, false]);
  }
});

it('each policy treats a thrown status like a returned one', async () => {
  async function effectsOf(task: () => unknown): Promise<unknown[]> {
    const [breaker, throttle] = [new CircuitBreaker(), new AdaptiveThrottle()];
    const retry = new Retry({ idempotent: true, backoffMs: 0 });
    for (const policy of [breaker, throttle, retry]) await policy.run(task).catch(() => {});
    return [breaker.status(), throttle.status(), retry.status()];
  }
  for (let status = 300; status < 600; status++) {
    const response = new Response(null, { status });
    const thrown = await effectsOf(() => Promise.reject(httpError({ response })));
    expect([status, thrown]).toEqual([status, await effectsOf(() => response)]);
  }
});

it.each([
  ['not-found', 'closed'],
  ['sold-out', 'closed'],
  ['invalid-input', 'half-open'],
  ['rate-limited', 'half-open'],
  ['internal', 'open'],
])('a probe that gets the code %s leaves the breaker %s', async (code, state) => {
  const clock = new VirtualClock();
  const breaker = new CircuitBreaker({ windowCalls: 1, clock });
  for (const error of [new Error('down'), new RequestError(code, 'no', { outcome: 'failed' })]) {
    clock.advance(5000);
    await expect(breaker.run(() => Promise.reject(error))).rejects.toBe(error);
  }
  expect(breaker.status().state).toBe(state);
});
