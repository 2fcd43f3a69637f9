import { expect, it } from 'vitest';
import { FinalError, saga, type Step } from '../../../../src/entries/transaction.js';
import { restoredError, storedError } from '../../../../src/services/transaction/coordinator/errors.js';
import { ErrorClasses } from '../../../../src/services/transaction/coordinator/thrown.js';
import { dyingStore, Scene } from './scene.js';

const declined = (fields: object) => Object.assign(new FinalError('declined'), fields);
const classes = ErrorClasses.of(saga('any', () => null));

it('the function gets the very error of a step, and the store gets none of its credentials', async () => {
  const scene = new Scene();
  const error = declined({ until: new Date(5), headers: { authorization: 'hidden' }, bank: 'visible' });
  const order = saga('order', (step: Step) =>
    step('card', () => Promise.reject(error)).catch((caught) => caught === error),
  );
  expect(await scene.settle(scene.open([order]).run(order, 't1'))).toBe(true);
  const stored = JSON.stringify(await scene.store.get('t1'), (_, value: unknown) =>
    value instanceof Map ? [...(value as Map<string, string>)] : value,
  );
  expect(stored).toContain('visible');
  expect(stored).not.toContain('hidden');
});

class Rooted extends FinalError {
  get rootCause(): unknown {
    return this.cause ?? this;
  }
}

class Masked extends FinalError {
  get forCustomers(): Masked {
    return new Masked('try again later');
  }
}

it.each([
  ['itself', Rooted],
  ['a new one', Masked],
])('the function catches an error whose getter returns %s', async (_, Class) => {
  const scene = new Scene();
  const order = saga('order', (step: Step) =>
    step('card', () => Promise.reject(new Class('declined'))).catch((caught) => caught instanceof Class),
  );
  expect(await scene.settle(scene.open([order]).run(order, 't1'))).toBe(true);
});

it.each([
  { needsAuth: true },
  { hasPassword: false },
  { token: null },
  { _tag: 'Declined' },
  { author: 'ann' },
  { tokenType: 'card' },
  { usage: { max_tokens: 7, authAttempts: 3 } },
])('the stored error keeps %j', (fields) => {
  const stored = classes.store(declined(fields));
  expect(classes.restore(stored)).toMatchObject(fields);
  expect(classes.doubtOf(stored)).toBeUndefined();
});

it.each([
  { authorization: '4711' },
  { authCode: '4711' },
  { _header: '4711' },
  { password: 4711 },
  { tokens: '4711' },
  { secretForChat: '4711' },
  { authMethod: { key: '4711' } },
  { config: { pin: 4711 } },
  { answer: [{ API_KEY: '4711' }] },
  { cause: declined({ accessToken: '4711' }) },
])('the stored error lacks %j, and says so', (fields) => {
  const stored = classes.store(declined(fields));
  expect(JSON.stringify(stored)).not.toContain('4711');
  expect(stored.isPartial).toBe(true);
});

it.each([
  ['needsAuth', 'invoice'],
  ['token', 'needs-attention'],
])('a resumed function that decides by the field %s ends with %s', async (field, end) => {
  const scene = new Scene();
  const orderWith = (ship: () => unknown) =>
    saga('order', async (step: Step) => {
      const paid = await step('card', () => Promise.reject(declined({ needsAuth: true, token: 'x' }))).catch(
        (error: Record<string, unknown>) => (error[field] ? step('invoice', () => 'invoice') : 'unpaid'),
      );
      await step('ship', ship);
      return paid;
    });
  const before = orderWith(() => new Promise(() => {}));
  await scene.open([before], { store: dyingStore(scene.store, 4, true) }).start(before, 't1');
  await scene.clock.run(3000);
  const result = scene.open([orderWith(() => null)]).result('t1');
  expect(await scene.settle(result).catch((error: FinalError) => error.code)).toBe(end);
});

it.each([
  'sold out',
  { seats: [1, 2] },
  Object.assign(new Error('all'), { errors: [new TypeError('a'), new RangeError('b')] }),
])('%s is restored as it was thrown', (thrown) => {
  const stored = classes.store(thrown);
  expect([classes.restore(stored), classes.doubtOf(stored)]).toEqual([thrown, undefined]);
});

const cycle: Record<string, unknown> = {};
cycle['next'] = cycle;

it.each([
  ['a cycle', { details: cycle }],
  ['too much text', { details: 'x'.repeat(100_000) }],
  ['a response', { response: new Response(null, { status: 402 }) }],
])('an error with %s is stored in part', (_, fields) => {
  const stored = classes.store(declined({ ...fields, bank: 'b' }));
  expect(stored).toMatchObject({ isPartial: true, data: { bank: 'b' } });
  expect(JSON.stringify(stored).length).toBeLessThan(100_000);
});

it('another process doubts a cause whose class it does not know', () => {
  const stored = classes.store(declined({ cause: new (class Frozen extends Error {})() }));
  expect(ErrorClasses.of(saga('other', () => null)).doubtOf(stored)).toContain('Frozen');
});

it('callers get the details of an error, if JSON can hold them', () => {
  expect(restoredError(storedError(declined({ details: [7] })))).toHaveProperty('details', [7]);
  expect(storedError(declined({ details: cycle }))).not.toHaveProperty('details');
});
