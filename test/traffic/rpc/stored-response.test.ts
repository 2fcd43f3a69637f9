import { describe, expect, it } from 'vitest';
import { NotEncodableError } from '../../../src/core/codec/encode-error.ts';
import { messagePackCodec } from '../../../src/core/codec/messagepack.ts';
import { RequestError } from '../../../src/host/requests/request.ts';
import {
  replay,
  storedError,
  storedOutput,
  type StoredResponse,
} from '../../../src/traffic/rpc/middleware/stored-response.ts';

const codec = messagePackCodec();
const reload = (response: StoredResponse) => replay(codec.decode(codec.encode(response)) as StoredResponse);

describe('a stored response', () => {
  it.each([
    undefined,
    null,
    false,
    '',
    0,
    1.5,
    NaN,
    -Infinity,
    2n ** 70n,
    new Date(5),
    new Date(NaN),
    Uint8Array.of(1),
  ])('replays %o unchanged, alone or nested', (value) => {
    for (const output of [value, { list: [value, { value }] }])
      expect(reload(storedOutput(output))).toStrictEqual(output);
  });

  const message = Object.assign(Object.create({ $type: {}, toJSON: () => 'text' }) as object, { id: 1 });

  it.each<[string, unknown, unknown]>([
    ['a function as undefined', () => 1, undefined],
    ['a Long as a bigint', { __isLong__: true, toString: () => '9007199254740993' }, 9007199254740993n],
    ['only the result of `toJSON`', { secret: 1, toJSON: () => [1, 2] }, [1, 2]],
    ['a field named `toJSON`', { toJSON: 1 }, { toJSON: 1 }],
    ['a protobufjs message field by field', message, { id: 1 }],
  ])('replays %s', (_, output, expected) => {
    expect(reload(storedOutput(output))).toStrictEqual(expected);
  });

  it.each([new Map([[1, 2]]), new Set([1])])('refuses %o instead of dropping its contents', (value) => {
    expect(() => storedOutput({ value })).toThrow(NotEncodableError);
  });

  it.each(['failed', 'unknown'] as const)('replays an error with its details and the outcome %s', (outcome) => {
    const fields = { code: 'declined', message: 'no', outcome, details: [{ at: new Date(5) }] };
    const stored = storedError(new RequestError('declined', 'no', { outcome, details: fields.details }));
    expect(() => reload(stored)).toThrow(expect.objectContaining(fields) as Error);
  });

  it('keeps the format that other releases read', () => {
    expect(JSON.stringify(storedOutput({ a: [undefined, NaN, 1n, new Date(5), 2] }))).toBe(
      '{"output":["object",["a",["array",["undefined"],["number","NaN"],["bigint","1"],["date",5],2]]]}',
    );
  });
});

it.each([true, false])('an output is parsed exactly once, whether it was stored parsed (%s) or not', (isParsed) => {
  const parse = (output: unknown) => ({ euros: (output as { cents: number }).cents / 100 });
  const row = { cents: 250, passwordHash: 'secret' };
  expect(replay(storedOutput(isParsed ? parse(row) : row, isParsed), parse)).toEqual({ euros: 2.5 });
});

it('a parsed output is replayed after its method has lost its schema', () => {
  expect(replay(storedOutput({ euros: 2.5 }, true))).toEqual({ euros: 2.5 });
});
