import { expect, it } from 'vitest';
import { InvalidOptionError } from '../../../../src/base/core/errors.ts';
import {
  isUninitialized,
  recordSagaStart,
  startupEndFor,
} from '../../../../src/services/transaction/coordinator/compat.ts';
import type { AnySaga } from '../../../../src/services/transaction/coordinator/saga.ts';
import type { Registration } from '../../../../src/services/transaction/coordinator/workers.ts';

const sagaOf = (version: number) => ({ name: 'order', options: { version } }) as AnySaga;
const definition = sagaOf(2);

it('a saga in the `transactions` option keeps its first start time, and is redefined only by the same version', () => {
  const registration: Registration = { definition, listedAt: 0 };
  const reloaded = sagaOf(2);
  for (const [index, saga] of [reloaded, sagaOf(1), sagaOf(3)].entries())
    recordSagaStart(registration, saga, index + 7);
  expect(registration.startedAt).toBe(7);
  expect(registration.definition).toBe(reloaded);
});

it('starting a saga that is not in the `transactions` option changes no registered definition', () => {
  const registration = { definition };
  for (const target of [undefined, registration]) recordSagaStart(target, sagaOf(2), 7);
  expect(registration.definition).toBe(definition);
});

it('the startup period lasts five minutes, and applies only to sagas in the `transactions` option', () => {
  const listed = { definition, listedAt: 1000 };
  expect([300_999, 301_000].map((now) => startupEndFor(listed, 0, now))).toEqual([301_000, undefined]);
  expect(startupEndFor({ definition }, 0, 0)).toBeUndefined();
});

it("the startup period applies only to transactions created more than 5 ms before the saga's `startedAt`", () => {
  const started = { definition, listedAt: 1000, startedAt: 2000 };
  expect([505, 506].map((ageMs) => startupEndFor(started, ageMs, 2500))).toEqual([undefined, 301_000]);
});

it.each<[Error, boolean, boolean]>([
  [new ReferenceError("Cannot access 'pool' before initialization"), true, true],
  [new ReferenceError('pool is not defined'), false, false],
  [new TypeError('Cannot read properties of undefined'), true, false],
  [new TypeError('send is not a function'), true, false],
  [new TypeError('Client is not a constructor'), true, false],
  [new TypeError('items is not iterable'), true, false],
  [new InvalidOptionError('database', undefined, 'a database'), true, false],
  [new Error('wrapped', { cause: new TypeError('Cannot read properties of null') }), true, false],
  [new TypeError('the field is not nullable'), false, false],
  [new Error('the account is undefined'), false, false],
])('for the error "%s", `isUninitialized` returns %s, or %s if the step cannot be repeated', (error, ...expected) => {
  expect([isUninitialized(error), isUninitialized(error, { isRepeatable: false })]).toEqual(expected);
});
