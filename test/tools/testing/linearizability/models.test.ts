import { runInNewContext } from 'node:vm';
import { describe, expect, it } from 'vitest';
import {
  canonicalText,
  casRegisterModel,
  checkLinearizability,
  keyValueModel,
  lockModel,
  queueModel,
  registerModel,
  type CasRegisterInput,
  type History,
  type HistoryOperation,
  type KeyValueInput,
  type KeyValueOutput,
  type LockInput,
  type LockOutput,
  type QueueInput,
  type QueueOutput,
  type RegisterInput,
  type SequentialModel,
} from '../../../../src/entries/testing.ts';
import { ok, unknown } from './operations.ts';

/** Builds a history of non-overlapping operations. */
function sequential<Input, Output>(...steps: readonly (readonly [Input, Output])[]): HistoryOperation<Input, Output>[] {
  return steps.map(([input, output], i) => ok(1, [10 * i, 10 * i + 5], input, output));
}

function verdict<State, Input, Output>(
  model: SequentialModel<State, Input, Output>,
  history: History<Input, Output>,
): string {
  const result = checkLinearizability(history, model);
  return result.verdict === 'violation' ? `violation by ${result.culprit}` : result.verdict;
}

const read = { op: 'read' } as const;

describe('registerModel', () => {
  const write = (value: unknown) => ({ op: 'write', value }) as const;

  it('expects a read to return the last written value, compared structurally', () => {
    const model = registerModel({ a: 0 });
    expect(
      verdict(
        model,
        sequential<RegisterInput, unknown>(
          [read, { a: 0 }],
          [write({ a: 1, b: [] }), undefined],
          [read, { b: [], a: 1 }],
        ),
      ),
    ).toBe('ok');
    expect(
      verdict(model, sequential<RegisterInput, unknown>([write(1), undefined], [write(2), undefined], [read, 1])),
    ).toBe('violation by 2');
    expect(
      verdict(
        registerModel(),
        sequential<RegisterInput, unknown>([read, null], [write(null), undefined], [read, 'null']),
      ),
    ).toBe('violation by 2');
  });

  it('rejects a read of the old value after a read of the new value', () => {
    const history = [ok(1, [0, 100], write(1), undefined), ok(2, [10, 20], read, 1), ok(3, [30, 40], read, null)];
    expect(verdict(registerModel(), history)).toBe('violation by 2');
  });
});

describe('casRegisterModel', () => {
  const cas = (from: unknown, to: unknown) => ({ op: 'cas', from, to }) as const;

  it('checks an unsuccessful compare-and-set against the current value', () => {
    const model = casRegisterModel(0);
    expect(
      verdict(model, sequential<CasRegisterInput, unknown>([cas(0, 1), true], [cas(0, 2), false], [read, 1])),
    ).toBe('ok');
    expect(verdict(model, sequential<CasRegisterInput, unknown>([cas(0, 1), false]))).toBe('violation by 0');
    expect(verdict(model, sequential<CasRegisterInput, unknown>([cas(0, 1), true], [cas(0, 2), true]))).toBe(
      'violation by 1',
    );
  });

  it('allows only one of two competing compare-and-sets to succeed', () => {
    const both = [ok(1, [0, 10], cas(0, 1), true), ok(2, [1, 11], cas(0, 2), true)];
    expect(verdict(casRegisterModel(0), both)).toBe('violation by 1');
  });

  it('allows a compare-and-set of unknown outcome to have taken effect', () => {
    const history = [unknown(1, 0, cas(0, 1)), ok(2, [5, 6], cas(1, 2), true), ok(2, [7, 8], read, 2)];
    expect(verdict(casRegisterModel(0), history)).toBe('ok');
    expect(verdict(casRegisterModel(0), [...history, ok(2, [9, 10], cas(0, 1), false)])).toBe('ok');
    expect(verdict(casRegisterModel(0), history.slice(1))).toBe('violation by 0');
  });
});

describe('keyValueModel', () => {
  const get = (key: string) => ({ op: 'get', key }) as const;
  const put = (key: string, value: unknown) => ({ op: 'put', key, value }) as const;
  const append = (key: string, value: string) => ({ op: 'append', key, value }) as const;

  it('tracks keys independently, and distinguishes a missing key from null', () => {
    const history = sequential<KeyValueInput, KeyValueOutput>(
      [get('a'), { found: false, value: null }],
      [put('a', null), undefined],
      [get('a'), { found: true, value: null }],
      [get('b'), { found: false }],
      [append('b', 'x'), undefined],
      [append('b', 'y'), undefined],
      [get('b'), { found: true, value: 'xy' }],
      [{ op: 'delete', key: 'a' }, undefined],
      [get('a'), { found: false }],
    );
    expect(verdict(keyValueModel(), history)).toBe('ok');
    const wrong = [...history, ok(1, [200, 201], get('b'), { found: true, value: 'yx' })];
    expect(verdict(keyValueModel(), wrong)).toBe('violation by 9');
    const undone = [...history, ok(1, [200, 201], get('a'), { found: true, value: null })];
    expect(verdict(keyValueModel(), undone)).toBe('violation by 9');
  });

  it('finds two readers that saw appends in different orders', () => {
    const history = [
      ok(1, [0, 100], append('k', 'x'), undefined),
      ok(2, [0, 100], append('k', 'y'), undefined),
      ok(3, [10, 20], get('k'), { found: true, value: 'x' }),
      ok(4, [30, 40], get('k'), { found: true, value: 'yx' }),
    ];
    expect(verdict(keyValueModel(), history)).toBe('violation by 3');
  });
});

describe('queueModel', () => {
  const enqueue = (value: unknown) => ({ op: 'enqueue', value }) as const;
  const dequeue = { op: 'dequeue' } as const;

  it('requires FIFO order', () => {
    const begin = [ok(1, [0, 1], enqueue('a'), undefined), ok(1, [2, 3], enqueue('b'), undefined)];
    expect(verdict(queueModel(), [...begin, ok(1, [4, 5], dequeue, { value: 'a' })])).toBe('ok');
    expect(verdict(queueModel(), [...begin, ok(1, [4, 5], dequeue, { value: 'b' })])).toBe('violation by 2');
    expect(verdict(queueModel(), [...begin, ok(1, [4, 5], dequeue, null)])).toBe('violation by 2');
  });

  it('allows each value to be dequeued only once', () => {
    const begin = [ok(1, [0, 1], enqueue('a'), undefined), ok(1, [2, 9], dequeue, { value: 'a' })];
    expect(verdict(queueModel(), [...begin, ok(2, [3, 8], dequeue, { value: 'a' })])).toBe('violation by 1');
    expect(verdict(queueModel(), [...begin, ok(2, [3, 8], dequeue, null)])).toBe('ok');
  });

  it('allows for a dequeue whose outcome is unknown, which may have taken the head', () => {
    const begin = [ok(1, [0, 1], enqueue('a'), undefined), ok(1, [2, 3], enqueue('b'), undefined)];
    const taken = [...begin, unknown(2, 4, dequeue), ok(1, [6, 7], dequeue, { value: 'b' })];
    expect(verdict(queueModel(), taken)).toBe('ok');
    expect(verdict(queueModel(), [...taken, ok(1, [8, 9], dequeue, { value: 'a' })])).toBe('violation by 4');
  });
});

describe('violations in models that prune the search with `hindsight`', () => {
  it('a violation reports the actual state, including a value that no operation has read', () => {
    const history = sequential<KeyValueInput, KeyValueOutput>(
      [{ op: 'put', key: 'k', value: 'unread' }, undefined],
      [
        { op: 'get', key: 'k' },
        { found: true, value: 'other' },
      ],
    );
    expect(checkLinearizability(history, keyValueModel())).toMatchObject({ prefix: [0], state: '"unread"' });
    const queued = sequential<QueueInput, QueueOutput>(
      [{ op: 'enqueue', value: 'unseen' }, undefined],
      [{ op: 'dequeue' }, { value: 'other' }],
    );
    expect(checkLinearizability(queued, queueModel())).toMatchObject({ prefix: [0], state: '["unseen"]' });
  });
});

describe('lockModel', () => {
  const acquire = (owner: string) => ({ op: 'acquire', owner }) as const;
  const release = (owner: string) => ({ op: 'release', owner }) as const;

  it('requires one holder at a time and increasing tokens', () => {
    const begin = sequential<LockInput, LockOutput>(
      [acquire('a'), 3],
      [acquire('b'), null],
      [release('b'), false],
      [release('a'), true],
      [acquire('b'), 7],
    );
    expect(verdict(lockModel(), begin)).toBe('ok');
    expect(verdict(lockModel(), [...begin, ok(1, [100, 101], acquire('a'), 8)])).toBe('violation by 5');
    const again = [...begin, ok(1, [100, 101], release('b'), true)];
    expect(verdict(lockModel(), [...again, ok(1, [102, 103], acquire('a'), 7)])).toBe('violation by 6');
    expect(verdict(lockModel(), [...again, ok(1, [102, 103], acquire('a'), null)])).toBe('violation by 6');
  });

  it('rejects reuse of the token taken by an acquire whose outcome was unknown', () => {
    const begin = [ok(1, [0, 1], acquire('a'), 1), ok(1, [2, 3], release('a'), true), unknown(2, 4, acquire('b'))];
    const held = [...begin, ok(1, [5, 6], acquire('a'), null), ok(2, [7, 8], release('b'), true)];
    expect(verdict(lockModel(), held)).toBe('ok');
    expect(verdict(lockModel(), [...held, ok(1, [9, 10], acquire('a'), 3)])).toBe('ok');
    expect(verdict(lockModel(), [...held, ok(1, [9, 10], acquire('a'), 2)])).toBe('violation by 5');
  });

  it('models lease expiry as a release of unknown outcome', () => {
    const leased = [ok(1, [0, 1], acquire('a'), 1), unknown(1, 1, release('a')), ok(2, [5, 6], acquire('b'), 2)];
    expect(verdict(lockModel(), leased)).toBe('ok');
    expect(verdict(lockModel(), [...leased, ok(1, [7, 8], release('a'), true)])).toBe('violation by 3');
  });
});

describe('malformed histories', () => {
  const single = (input: unknown, output: unknown): History<never, never> => [ok(1, [0, 1], input, output)] as never;

  it.each<[string, SequentialModel<never, never, never>, unknown, unknown, string]>([
    [
      'an unknown register operation',
      registerModel() as never,
      { op: 'set', value: 1 },
      undefined,
      'input.op is "set"; it must be \'read\' or',
    ],
    [
      'a non-boolean compare-and-set result',
      casRegisterModel() as never,
      { op: 'cas', from: 1, to: 2 },
      'ok',
      'output is "ok"; it must be true',
    ],
    [
      'a `get` that returns a bare value',
      keyValueModel() as never,
      { op: 'get', key: 'k' },
      'v',
      'output is "v"; it must be { found',
    ],
    ['a `get` that returns null', keyValueModel() as never, { op: 'get', key: 'k' }, null, 'output is null'],
    [
      'a `get` result without `found`',
      keyValueModel() as never,
      { op: 'get', key: 'k' },
      { value: 1 },
      'output is an object',
    ],
    [
      'a `put` without a key',
      keyValueModel() as never,
      { op: 'put', k: 'k', value: 1 },
      undefined,
      'input.key is undefined',
    ],
    ['an unknown queue operation', queueModel() as never, { op: 'push', value: 1 }, undefined, 'input.op is "push"'],
    [
      'a `dequeue` that returns a bare value',
      queueModel() as never,
      { op: 'dequeue' },
      1,
      'output is 1; it must be { value }, or null',
    ],
    ['an `acquire` that returns true', lockModel() as never, { op: 'acquire', owner: 'a' }, true, 'output is true'],
    ['an `acquire` without an owner', lockModel() as never, { op: 'acquire' }, 1, 'input.owner is undefined'],
    ['an input that is a string', registerModel() as never, 'read', 1, 'input.op is undefined'],
    ['no input', registerModel() as never, undefined, 1, 'input.op is undefined'],
  ])('rejects a history with %s', (_, model, input, output, message) => {
    const check = (): unknown => checkLinearizability(single(input, output), model);
    expect(check).toThrow(expect.objectContaining({ code: 'invalid-option' }));
    expect(check).toThrow(`history[0].${message}`);
  });

  it('rejects an unrecognized `outcome`', () => {
    const history = [{ ...ok(1, [0, 1], read, 7), outcome: 'success' }] as never;
    expect(() => checkLinearizability(history, registerModel())).toThrow('history[0].outcome is "success"');
  });
});

it('`queueModel` does not mistake an enqueue that returned null for an empty dequeue', () => {
  const enqueue = (value: string) => ({ op: 'enqueue', value }) as const;
  const puts = [ok(1, [5, 12], enqueue('a'), null), ok(2, [4, 12], enqueue('b'), null)];
  expect(verdict(queueModel(), [...puts, ok(3, [7, 17], { op: 'dequeue' } as const, null)])).toBe('ok');
});

describe('a custom model', () => {
  it('works with only `init`, `step` and `key`', () => {
    const counter: SequentialModel<number, 'add', number> = {
      init: () => 0,
      step: (state, _input, output) => (output === undefined || output === state + 1 ? state + 1 : null),
      key: (state) => state,
    };
    expect(verdict(counter, sequential(['add', 1], ['add', 2]))).toBe('ok');
    expect(verdict(counter, [ok(1, [0, 9], 'add', 1), ok(2, [1, 8], 'add', 1)])).toBe('violation by 0');
    expect(verdict(counter, [unknown(1, 0, 'add'), unknown(2, 0, 'add'), ok(3, [1, 2], 'add', 3)])).toBe('ok');
  });
});

describe('canonicalText', () => {
  it('returns equal strings only for equal data', () => {
    const values = [
      null,
      undefined,
      true,
      'true',
      0,
      '0',
      0n,
      NaN,
      [],
      [[]],
      [0],
      {},
      { a: 0 },
      { a: '0' },
      { b: 0 },
      Uint8Array.of(1, 16),
      Uint8Array.of(17, 0),
    ];
    expect(new Set(values.map(canonicalText)).size).toBe(values.length);
    expect(canonicalText({ b: 1, a: [-0], c: undefined })).toBe(canonicalText({ a: [0], b: 1 }));
  });

  it('returns the same string for data from another realm', () => {
    const foreign: unknown = runInNewContext('({ a: new Uint8Array([1, 2]) })');
    expect(canonicalText(foreign)).toBe(canonicalText({ a: Uint8Array.of(1, 2) }));
  });

  it.each([[new Map()], [() => 0], [Symbol('s')], [new Date(0)]])('rejects values that are not plain data', (value) => {
    expect(() => canonicalText(value)).toThrow('not plain data');
  });
});
