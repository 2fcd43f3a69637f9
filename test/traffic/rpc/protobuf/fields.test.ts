import { expect, it } from 'vitest';
import { catchWarnings } from '../../../support/warnings.ts';
import { codecsOf } from './shop.ts';

it.each(['int32', 'sint32', 'sfixed32', 'uint32', 'fixed32'])(
  'a Protobuf %s field round-trips its minimum and maximum values',
  (type) => {
    const { input } = codecsOf(`repeated ${type} list = 1; map<${type}, ${type}> byKey = 2;`);
    const list = /^[uf]/.test(type) ? [0, 2 ** 31, 2 ** 32 - 1] : [-(2 ** 31), -1, 2 ** 31 - 1];
    const value = { list, byKey: Object.fromEntries(list.map((item) => [item, item])) };
    expect(input.decode(input.encode(value))).toEqual(value);
  },
);

it('decoding a repeated field merges packed and unpacked values, with no carry-over between messages', () => {
  const { input } = codecsOf('repeated int32 list = 1;');
  const bytes = Uint8Array.of(0x0a, 2, 1, 2, 0x08, 3, 0x0a, 2, 4, 5);
  for (let i = 0; i < 3; i++) expect(input.decode(bytes)).toEqual({ list: [1, 2, 3, 4, 5] });
});

it('decoding a map accepts duplicate keys, a value before its key, and a missing value', () => {
  const { input } = codecsOf('map<int32, int32> sums = 1;');
  const entries = ['0a0408011005', '0a0408011006', '0a0410070802', '0a020803'];
  expect(input.decode(Buffer.from(entries.join(''), 'hex'))).toEqual({ sums: { 1: 6, 2: 7, 3: 0 } });
});

it.each([
  ['a map with the wrong wire type', 'map<int32, int32> a = 1;', '0805', {}],
  ['an item with the wrong wire type', 'repeated int32 a = 1;', '0d010000000807', [7]],
  ['an unknown field in a map entry', 'map<int32, int32> a = 1;', '0a06080110051809', { 1: 5 }],
  ['a map entry without its message', 'map<int32, Outer> a = 1;', '0a020801', { 1: { a: {} } }],
])('the decoder tolerates %s', (_, fields, hex, a) => {
  expect(structuredClone(codecsOf(fields).input.decode(Buffer.from(hex, 'hex')))).toEqual({ a });
});

it('an out-of-range field number is rejected instead of wrapping around', () => {
  expect(() => codecsOf('int32 a = 1;').input.decode(Buffer.from('888080801005', 'hex'))).toThrow('out of range');
});

it('a field of a oneof may be null beside the field that is set', () => {
  const { input } = codecsOf('oneof o { int32 a = 1; int32 b = 2; }');
  expect(input.decode(input.encode({ a: 0, b: null }))).toEqual({ a: 0 });
});

it.each([undefined, null])('a required field that is %s is refused', (a) => {
  expect(() => codecsOf('required int32 a = 1;', 'proto2').input.encode({ a })).toThrow('a is required');
});

it.each([
  ['int64 a = 1;', { a: { low: 1 } }],
  ['bytes a = 1;', { a: new DataView(new ArrayBuffer(3)) }],
  ['int32 a = 1;', null],
])('a message with the fields %s rejects %o as `not-encodable`', (fields, value) => {
  expect(() => codecsOf(fields).input.encode(value)).toThrow(expect.objectContaining({ code: 'not-encodable' }));
});

it('a null nested message is encoded as absent, without a warning', () => {
  const warnings = catchWarnings();
  expect(codecsOf('Outer a = 1;').input.encode({ a: null })).toHaveLength(0);
  expect(warnings).toEqual([]);
});
