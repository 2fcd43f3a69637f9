import { expect, it } from 'vitest';
import { QuorateError } from '../../../../src/entries/core.ts';
import { FinalError, saga, type SagaOptions, type Step } from '../../../../src/entries/transaction.ts';
import { RequestError } from '../../../../src/host/requests/request.ts';
import { StepErrorCodec } from '../../../../src/services/transaction/coordinator/error-codec.ts';
import {
  effectOfError,
  isNonRetryable,
  restoredError,
  storedError,
} from '../../../../src/services/transaction/coordinator/errors.ts';
import { dyingStore, Scene } from './scene.ts';

const declined = (fields: object) => Object.assign(new FinalError('declined'), fields);
const defaultCodec = StepErrorCodec.of(saga('any', () => null));

it("the saga catches a step's original error object, and its credentials are not stored", async () => {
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
  ['a new error', Masked],
])('a saga can catch an error whose getter returns %s', async (_, Class) => {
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
  { until: new Date(5) },
  { tokenType: 'card' },
  { usage: { max_tokens: 7, authAttempts: 3 } },
])('the stored error keeps %j', (fields) => {
  const stored = defaultCodec.store(declined(fields));
  expect(defaultCodec.restore(stored)).toMatchObject(fields);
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
])('the stored error omits %j', (fields) => {
  const stored = defaultCodec.store(declined(fields));
  expect(JSON.stringify(stored)).not.toContain('4711');
});

it.each([
  ['needsAuth', 'invoice'],
  ['token', 'needs-attention'],
])('a resumed saga that branches on the error field %s ends with %s', async (field, end) => {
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
  const stored = defaultCodec.store(thrown);
  expect(defaultCodec.restore(stored)).toEqual(thrown);
});

const cycle: Record<string, unknown> = {};
cycle['next'] = cycle;

it.each([
  ['a cycle', { details: cycle }],
  ['a very long string', { details: 'x'.repeat(100_000) }],
  ['a response', { response: new Response(null, { status: 402 }) }],
])('an error that contains %s is stored partially', (_, fields) => {
  const stored = defaultCodec.store(declined({ ...fields, bank: 'b' }));
  expect(stored).toMatchObject({ isPartial: true, data: { bank: 'b' } });
  expect(JSON.stringify(stored).length).toBeLessThan(100_000);
});

it('`replayHintOf` reports a stored error whose `cause` has an unknown class', () => {
  const stored = defaultCodec.store(declined({ cause: new (class Frozen extends Error {})() }));
  expect(StepErrorCodec.of(saga('other', () => null)).replayHintOf(stored)).toContain('Frozen');
});

it("callers receive an error's details only if they can be serialized as JSON", () => {
  expect(restoredError(storedError(declined({ details: [7] })))).toHaveProperty('details', [7]);
  expect(storedError(declined({ details: cycle }))).not.toHaveProperty('details');
});

const errorClassNamed = (name: string) => Object.defineProperty(class extends Error {}, 'name', { value: name });

const codecFor = (errors: Required<SagaOptions>['errors']) => StepErrorCodec.of(saga('any', () => null, { errors }));

it.each([
  ['First Second Third', 'Second First Other'],
  ['a b c', 'b c a'],
])('listed errors keep their classes when the class names change from "%s" to "%s"', (...builds) => {
  const [before, after] = builds.map((names) => {
    const all = names.split(' ').map(errorClassNamed);
    return { all, known: codecFor({ x: all[0]!, y: all[1]! }) };
  });
  const restored = before!.all.map((Class) => after!.known.restore(before!.known.store(new Class())));
  expect(restored.map((error) => after!.all.findIndex((Class) => error instanceof Class))).toEqual([0, 1, -1]);
});

it('an error that 1.1.0 stored for an array of classes is restored by its name', () => {
  const stored = { classes: ['Rooted', 'FinalError'], listed: { index: 1, name: 'Rooted' }, data: {} };
  expect(codecFor({ Rooted: Masked }).restore(stored)).toBeInstanceOf(Masked);
});

it('`errors` refuses an array, which has no keys', () => {
  expect(() => codecFor([Rooted] as never)).toThrow(expect.objectContaining({ option: 'errors' }));
});

it('a renamed error keeps its class when its base class is listed too', () => {
  const [Before, After] = [class Before extends FinalError {}, class After extends FinalError {}];
  const stored = codecFor({ FinalError, SoldOut: Before }).store(new Before('no'));
  expect(codecFor({ FinalError, SoldOut: After }).restore(stored)).toBeInstanceOf(After);
});

it('an error listed in `errors` keeps all its fields, whatever their names', () => {
  const fields = { options: Array(60).fill('tea'), authorizationId: 'a', hold: { cents: 5n, until: new Date(5) } };
  const codec = codecFor({ FinalError });
  const stored = codec.store(declined(fields));
  expect(codec.restore(stored)).toMatchObject(fields);
});

it('bigints in inputs, results, events and errors survive a replay', async () => {
  const scene = new Scene();
  const data = { list: [1n, '2', { '': -(2n ** 70n) }] };
  const order = saga('order', async (step, input: bigint) => [
    input,
    await step('read', () => data),
    await step('card', () => Promise.reject(declined({ due: 4n }))).catch(({ due }: { due: bigint }) => due),
    await step.event('paid'),
  ]);
  const coordinator = scene.open([order]);
  const result = coordinator.run(order, 't1', 3n);
  await scene.clock.run(5000);
  await coordinator.send('t1', 'paid', data);
  expect(await scene.settle(result)).toEqual([3n, data, 4n, data]);
  expect(restoredError(storedError(declined({ details: data })))).toHaveProperty('details', data);
});

it.each(['queue-full', 'stream-full'])('a step is retried after %s from another member', (code) => {
  expect(isNonRetryable(new RequestError(code, 'full', { outcome: 'failed' }))).toBe(false);
});

it.each([
  ["a service's refusal", true, new RequestError('sold-out', '')],
  ["a service's conflict", true, new RequestError('conflict', '')],
  ["a service's error with an unknown outcome", false, new RequestError('sold-out', '', { outcome: 'unknown' })],
  ['a service that has closed', false, new RequestError('closed', '')],
  ['a local conflict', false, new QuorateError('conflict', '')],
])('%s ends the attempts of a step: %s', (_, isFinal, error) => {
  expect(isNonRetryable(error)).toBe(isFinal);
});

it('a timeout counts as unanswered even if the step treats it as final', () => {
  expect(effectOfError(new QuorateError('timeout', '', { outcome: 'unknown' }), true)).toBe('unanswered');
});

it('a listed error that exceeds the size limit is truncated and keeps its small fields', () => {
  const stored = codecFor({ FinalError }).store(declined({ body: 'x'.repeat(200_000), bank: 'b' }));
  expect(stored).toMatchObject({ isPartial: true, data: { bank: 'b' } });
  expect(JSON.stringify(stored).length).toBeLessThan(100_000);
});

it('the credentials in an unlisted cause of a listed error are not stored', () => {
  const cause = Object.assign(new Error('no'), { password: '4711' });
  expect(JSON.stringify(codecFor({ FinalError }).store(declined({ cause })))).not.toContain('4711');
});

it('a class instance nested in a field of a listed error is not stored', () => {
  const client = new (class Client {
    readonly key = '4711';
  })();
  expect(JSON.stringify(codecFor({ FinalError }).store(declined({ sent: [{ client }] })))).not.toContain('4711');
});

it('a listed error with a cyclic field keeps its other fields', () => {
  expect(codecFor({ FinalError }).store(declined({ cycle, token: 't' }))).toMatchObject({
    isPartial: true,
    data: { token: 't' },
  });
});

it('a saga that reuses the options of another saga keeps the keys of its error classes', () => {
  const { options } = saga('first', () => null, { errors: { declined: Rooted } });
  const stored = StepErrorCodec.of(saga('second', () => null, options)).store(new Rooted('no'));
  expect(codecFor({ declined: Masked }).restore(stored) instanceof Masked).toBe(true);
});

it('an error stored before its class was listed is restored as the class whose `errors` key matches its name', () => {
  const stored = codecFor({}).store(new (errorClassNamed('SoldOut'))());
  const SoldOut = errorClassNamed('a');
  expect(codecFor({ SoldOut }).restore(stored)).toBeInstanceOf(SoldOut);
});

it('a listed error keeps a message of more than 10,000 characters', () => {
  const codec = codecFor({ FinalError });
  expect((codec.restore(codec.store(new FinalError('x'.repeat(10_001)))) as Error).message.length).toBe(10_001);
});
