import fc from 'fast-check';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { codePoint } from '../../../code-point.js';
import { MalformedError } from '../../../../src/base/core/errors.js';
import { messageCodec, type Fields } from '../../../../src/traffic/rpc/protobuf/messages.js';
import { budget } from '../../../budget.js';
import { stock } from './shop.js';

const RUNS = { numRuns: budget(40, 300) };

const fields: Fields = {
  flag: [1, 'bool'],
  small: [2, 'int32'],
  signed: [3, 'int64'],
  unsigned: [4, 'uint64'],
  text: [16, 'string'],
  data: [2048, 'bytes'],
  numbers: [7, 'int64', 'repeated'],
  inner: [8, () => fields],
  parts: [536_870_911, () => fields, 'repeated'],
};
const codec = messageCodec<object>(fields);

const Message = protobuf
  .parse(
    `syntax = "proto2"; message M {
      optional bool flag = 1; optional int32 small = 2; optional int64 signed = 3; optional uint64 unsigned = 4;
      optional string text = 16; optional bytes data = 2048; repeated int64 numbers = 7 [packed = true];
      optional M inner = 8; repeated M parts = 536870911; }`,
  )
  .root.lookupType('M');

const int64 = fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n);
const scalars = {
  flag: fc.boolean(),
  small: fc.integer(),
  signed: int64,
  unsigned: fc.bigInt(0n, 2n ** 64n - 1n),
  text: fc.string({ unit: codePoint }),
  data: fc.uint8Array({ maxLength: 200, size: 'max' }),
  numbers: fc.array(int64, { minLength: 1 }),
};
const some = { requiredKeys: [], noNullPrototype: true };
const flat = fc.record(scalars, some);
const values = fc.record({ ...scalars, inner: flat, parts: fc.array(flat, { minLength: 1, maxLength: 2 }) }, some);

const written = (value: object): Uint8Array => new Uint8Array(Message.encode(Message.fromObject(value)).finish());

describe('messageCodec', () => {
  it('reads what protobufjs writes', () => {
    fc.assert(
      fc.property(values, (value) => void expect(codec.decode(written(value))).toEqual(value)),
      RUNS,
    );
  });

  it('writes what protobufjs reads', () => {
    const through = (value: object) => Message.toObject(Message.decode(codec.encode(value)), { longs: BigInt });
    fc.assert(
      fc.property(values, (value) => void expect(through(value)).toEqual(value)),
      RUNS,
    );
  });

  it('writes bytes and long integers that are given as texts', () => {
    const pair = messageCodec<object>({ data: [1, 'bytes'], id: [2, 'int64'] });
    const found = pair.decode(pair.encode({ data: '\0\xFFa', id: '-9223372036854775807' }));
    expect(found).toEqual({ data: Uint8Array.of(0, 255, 97), id: -9223372036854775807n });
  });

  it('skips the fields that it does not know', () => {
    const few = messageCodec<{ text?: string }>({ text: fields['text']! });
    fc.assert(
      fc.property(values, (value) => few.decode(written(value)).text === value.text),
      RUNS,
    );
  });

  it('reads a message that is nested 100 levels, and none deeper', () => {
    const deepest = Array.from({ length: 100 }).reduce<object>((inner) => ({ inner }), {});
    expect(codec.decode(codec.encode(deepest))).toEqual(deepest);
    expect(() => codec.decode(codec.encode({ inner: deepest }))).toThrow('nested more than 100 levels');
  });

  it.each([
    ['an integer of 65 bits', '20ffffffffffffffffff02', 'more than 64 bits'],
    ['the field number 0', '0001', 'out of range'],
    ['another wire type', '0a00', 'wrong wire type for flag'],
    ['a text that is not UTF-8', '820101ff', 'not UTF-8'],
    ['a length beyond its end', '4205', 'cut short'],
    ['the end of a group that has not begun', '4c', 'wire type 4'],
  ])('refuses %s', (_, bytes, problem) => {
    expect(() => codec.decode(Buffer.from(bytes, 'hex'))).toThrow(problem);
  });
});

it.each([
  ['messageCodec', codec],
  ['the codec of a .proto file', stock.codec!.of('', 'echoAll')!.input],
])('%s throws only MalformedError for cut and random bytes', (_, reader) => {
  const cut = fc.tuple(values.map(written), fc.nat()).map(([bytes, at]) => bytes.subarray(0, at % (bytes.length + 1)));
  const errors = fc.sample(fc.oneof(cut, fc.uint8Array()), { numRuns: 400 }).flatMap((bytes) => {
    try {
      return (reader.decode(bytes), []);
    } catch (error) {
      return [(error as Error).cause ?? error];
    }
  });
  expect(errors.length).toBeGreaterThan(100);
  expect(errors.filter((error) => !(error instanceof MalformedError))).toEqual([]);
});
