import { types } from 'node:util';
import { describe, expect, it } from 'vitest';
import { afterUserCode, asOneCall, hadNoEffect, withUnknownOutcome } from '../../src/core/outcome.ts';
import { FinalError, RetryLaterError } from '../../src/core/waiting/retry-decision.ts';
import { httpStatusOf, meaningOf, QuorateError, TimeoutError, wasNotSent } from '../../src/entries/core.ts';
import { RefusedError } from '../../src/entries/resilience.ts';
import { RequestError } from '../../src/entries/rpc.ts';

const connectError = () => Object.assign(new Error('connect ECONNREFUSED'), { code: 'ECONNREFUSED' });
const refusal = () => new QuorateError('conflict', 'another writer was first');

describe('withUnknownOutcome', () => {
  it('returns a copy with the class, stack and properties of the error, and leaves the original unchanged', () => {
    const original = Object.freeze(new RefusedError('circuit-open', 'the circuit is open', 500));
    const copy = withUnknownOutcome(original);
    expect(copy).toBeInstanceOf(RefusedError);
    expect(types.isNativeError(copy)).toBe(true);
    expect({ ...copy }).toEqual({ ...original, outcome: 'unknown' });
    expect([copy.message, copy.stack, original.outcome]).toEqual([original.message, original.stack, 'failed']);
    expect(meaningOf(copy)).toEqual({ ...meaningOf(original), outcome: 'unknown' });
  });

  it('keeps the getters and methods of a subclass working if they read private fields', () => {
    class SoldOut extends RequestError {
      readonly #item = 'jam';
      get item(): string {
        return this.#item;
      }
      describe(): string {
        return `no ${this.#item}`;
      }
    }
    class SoldOutToday extends SoldOut {
      toJSON(): string {
        return this.outcome;
      }
    }
    const copy = withUnknownOutcome(new SoldOutToday('sold-out', ''));
    expect([copy.item, copy.describe(), copy.outcome]).toEqual(['jam', 'no jam', 'unknown']);
    expect([copy.constructor, JSON.stringify(copy)]).toEqual([SoldOutToday, '"unknown"']);
  });

  it('keeps the cause, or makes the original the cause if there is none', () => {
    const [plain, cause] = [refusal(), new Error('the reason')];
    expect(withUnknownOutcome(plain).cause).toBe(plain);
    expect(withUnknownOutcome(new QuorateError('conflict', '', { cause })).cause).toBe(cause);
  });

  it('returns an error that is already unknown unchanged, without the suffix', () => {
    const error = new TimeoutError('the store', 5);
    expect(withUnknownOutcome(error, { suffix: '; more' })).toBe(error);
    expect(error.message).not.toContain('more');
    expect(withUnknownOutcome(refusal(), { suffix: '; more' }).message).toBe('another writer was first; more');
  });

  it('keeps the HTTP status of a refusal only with `staysRefusal`', () => {
    const statuses = [true, false].map((staysRefusal) => httpStatusOf(withUnknownOutcome(refusal(), { staysRefusal })));
    expect([...statuses, httpStatusOf(withUnknownOutcome(refusal()))]).toEqual([422, 500, 500]);
  });

  it.each([
    ['a network error', connectError],
    ['a wrapper of a library error', () => new Error('wrapped', { cause: new QuorateError('unreachable', '') })],
  ])('keeps the identity of %s, which then no longer proves that nothing was sent', (_, create) => {
    const error = create();
    const read = () =>
      [error, new Error('outer', { cause: error })].flatMap((one) => [
        meaningOf(one).outcome,
        wasNotSent(one),
        hadNoEffect(one),
      ]);
    expect(read()).toEqual(['failed', true, true, 'failed', true, true]);
    expect(withUnknownOutcome(error)).toBe(error);
    expect(read()).toEqual(['unknown', false, false, 'unknown', false, false]);
    expect(wasNotSent(new AggregateError([connectError(), error]))).toBe(false);
  });

  it.each([undefined, null, 'a string'])('returns a thrown value that is not an object unchanged: %s', (thrown) => {
    expect(withUnknownOutcome(thrown)).toBe(thrown);
  });

  it('does not affect a later error that has the marked error as its cause', () => {
    const later = new QuorateError('unreachable', 'another call', { cause: withUnknownOutcome(connectError()) });
    expect([meaningOf(later).outcome, wasNotSent(later), hadNoEffect(later)]).toEqual(['failed', true, true]);
  });
});

describe('asOneCall', () => {
  it.each([
    ['succeeded', () => Promise.resolve(), 'unknown'],
    ['was not answered', () => Promise.reject(new TimeoutError('the store', 5)), 'unknown'],
    ['was refused', () => Promise.reject(refusal()), 'failed'],
    ['could not connect', () => Promise.reject(connectError()), 'failed'],
  ])('after a write that %s, gives the error the matching outcome', async (_, first, outcome) => {
    const call = asOneCall(undefined, async (write) => {
      await write(first()).catch(() => {});
      await write(Promise.reject(refusal()));
    });
    await expect(call).rejects.toMatchObject({ code: 'conflict', outcome });
  });

  it('counts a write that is still in flight', async () => {
    const call = asOneCall(undefined, (write) =>
      Promise.all([write(new Promise(() => {})), Promise.reject(refusal())]),
    );
    await expect(call).rejects.toMatchObject({ outcome: 'unknown' });
  });

  it('throws the reason of the signal itself', async () => {
    const signal = AbortSignal.abort(refusal());
    const call = asOneCall(signal, (write) => write(Promise.resolve()).then(() => signal.throwIfAborted()));
    await expect(call).rejects.toBe(signal.reason);
  });
});

it('afterUserCode keeps the outcome only of the errors that users create', () => {
  const own = [new FinalError('no'), new RetryLaterError({ delayMs: 1 }), new RequestError('sold-out', 'no')];
  expect([...own, refusal()].map((error) => afterUserCode(error).outcome)).toEqual([
    'failed',
    'failed',
    'failed',
    'unknown',
  ]);
});
