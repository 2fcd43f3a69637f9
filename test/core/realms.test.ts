import { runInNewContext } from 'node:vm';
import { expect, it } from 'vitest';
import { isErrorOf, isMap, isNativePromise, isSet } from '../../src/core/realms.ts';
import { isError } from '../../src/core/reason.ts';
import { findDifference } from '../../src/tools/testing/compare.ts';
import { failureFromResult } from '../../src/traffic/health/check-results.ts';
import { underlyingCause } from '../../src/traffic/http/errors.ts';

const foreign = (code: string): unknown => runInNewContext(code);

it('each realm-independent type check accepts only instances of its class, from any realm', () => {
  const checks = [isMap, isSet, isNativePromise, (value: unknown) => isErrorOf(value, TypeError)];
  const own = [new Map(), new Set(), Promise.resolve(), new TypeError()];
  const others = ['new Map', 'new Set', 'Promise.resolve()', 'new TypeError'].map(foreign);
  const values: unknown[] = [...own, ...others, null, Object.create(null), new (class Map extends Date {})()];
  for (const [index, check] of checks.entries())
    expect(values.flatMap((value, position) => (check(value) ? [position] : []))).toEqual([index, index + 4]);
});

it('a DOMException from another realm is an error', () => {
  expect(isError(foreign('({ __proto__: Error.prototype, [Symbol.toStringTag]: "DOMException" })'))).toBe(true);
});

it('`findDifference` compares the entries of maps from another realm', () => {
  expect(findDifference(foreign('new Map([[1, 2]])'), new Map([[1, 2]]))).toBeNull();
  expect(findDifference(foreign('new Map([[1, 2]])'), foreign('new Map([[1, 3]])'))).not.toBeNull();
});

it('a health check fails when it returns an error from another realm', () => {
  const error = foreign('new Error("refused")');
  expect(failureFromResult('check', error)).toBe(error);
});

it('the TypeError of a `fetch` from another realm is unwrapped', () => {
  const error = foreign('new TypeError("fetch failed", { cause: new Error("refused") })') as Error;
  expect(underlyingCause(error)).toBe(error.cause);
});
