import protobuf from 'protobufjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { resetWarnings } from '../../../../src/core/report.ts';
import { protobufCodec } from '../../../../src/entries/rpc.ts';
import { catchWarnings } from '../../../support/warnings.ts';
import { codecsOf, stock } from './shop.ts';

beforeEach(resetWarnings);

describe('a well-known type', () => {
  const { input } = stock.codec!.of('', 'echoAll')!.json!;
  const sent = (type: string, value: unknown): unknown =>
    JSON.parse(Buffer.from(input.encode({ [`known${type}`]: value })).toString())[`known${type}`];

  it.each<[string, unknown[]]>([
    ['Struct', [{}, { a: [1, null, { stringValue: 'b' }] }, { fields: [] }, { fields: { a: 1, b: {} } }, { $gt: 1 }]],
    ['Value', ['', false, 0, null, {}, [], { kind: 'boolValue' }, { kind: 'a', boolValue: null }]],
    [
      'Struct',
      [
        { id: 1, fields: {} },
        { id: 1, fields: { a: {} } },
      ],
    ],
    ['ListValue', [[], [1, 'a', null]]],
    ['Timestamp', ['2030-01-31T12:00:00Z']],
    ['Duration', ['-1.500s']],
    ['FieldMask', ['userId,name']],
    ['StringValue', ['', 'a']],
    ['BoolValue', [false, true]],
    ['Int32Value', [0, -1]],
  ])('%s accepts plain values without a warning', (type, values) => {
    const warnings = catchWarnings();
    expect(values.map((value) => sent(type, value))).toEqual(values);
    expect(warnings).toEqual([]);
  });

  it.each<[string, unknown, unknown]>([
    ['Timestamp', new Date(-1), '1969-12-31T23:59:59.999Z'],
    ['Duration', { $typeName: 'google.protobuf.Duration' }, '0s'],
    ['FieldMask', ['user_id', 'name'], 'userId,name'],
    ['Int64Value', 2n ** 60n, '1152921504606846976'],
    ['BytesValue', Uint8Array.of(1), 'AQ=='],
    ['Struct', { fields: { a: { numberValue: 1, kind: 'numberValue' } }, b: undefined }, { a: 1 }],
    ['Struct', { $type: 'google.protobuf.Struct', fields: { a: { boolValue: true } } }, { a: true }],
    ['Any', { '@type': '.shop.Item', count: 1 }, { '@type': '/shop.Item', count: '1' }],
  ])('%s sends %o as %o', (type, value, json) => {
    expect(sent(type, value)).toEqual(json);
  });

  it.each<[string, unknown, string]>([
    ['Struct', { a: [NaN] }, 'knownStruct must be a JSON value: a[0] is NaN'],
    ['Timestamp', new Date(NaN), 'invalid Date'],
    ['Timestamp', 5, 'must be a plain object'],
    ['Duration', { minutes: 5 }, 'knownDuration.minutes is not a field of Duration; write { seconds, nanos }'],
    ['Any', { typeUrl: 'a/shop.Item', value: [8, 1] }, 'write type_url'],
    ['BoolValue', { on: true }, 'write { value }'],
    ['Duration', { seconds: 1, minutes: 5 }, 'minutes is not a field'],
    ['Value', { boolValue: false, id: 1 }, 'id is not a field'],
    ['Struct', { fields: { a: { numberValue: 1 } }, id: 3 }, 'id is not a field'],
    ['Int32Value', '', 'must be a whole number'],
  ])('%s refuses %o', (type, value, problem) => {
    expect(() => sent(type, value)).toThrow(problem);
  });
});

describe('a reader with an older .proto file', () => {
  it.each([
    ['proto3', 'OWNER'],
    ['proto2', 7],
  ])('in %s, skips the unknown JSON enum value %s and warns once', (syntax, role) => {
    const warnings = catchWarnings();
    const { json } = codecsOf('optional Role a = 1; repeated Role b = 2; map<string, Role> c = 3;', syntax);
    const text = JSON.stringify({ a: role, b: ['GUEST', role, 'ADMIN'], c: { x: role, y: 'GUEST' } });
    expect(json!.output.decode(Buffer.from(text))).toStrictEqual({ b: ['GUEST', 'ADMIN'], c: { y: 'GUEST' } });
    expect(warnings).toMatchObject([{ message: expect.stringContaining('enum Role') }]);
  });

  it.each([{}, { keepUnknownFields: false }])('writes newer fields back unless told not to: %j', (options) => {
    const warnings = catchWarnings();
    const known = 'optional int32 a = 1; optional Outer inner = 2;';
    const older = codecsOf(known, 'proto3', options).input;
    const newer = codecsOf(`${known} repeated string b = 3;`).input;
    const read = older.decode(newer.encode({ a: 1, b: ['x', 'y'], inner: { b: ['x', 'y'] } })) as object;
    const b = 'keepUnknownFields' in options ? [] : ['x', 'y'];
    expect(newer.decode(older.encode({ ...read, a: 2 }))).toEqual({ a: 2, b, inner: { b } });
    expect(warnings).toEqual([]);
  });

  it('keeps unknown fields on both sides of a known field, and a long list of them', () => {
    const older = codecsOf('int32 b = 2;').input;
    const newer = codecsOf('string a = 1; int32 b = 2; repeated string c = 3;').input;
    const message = { a: 'x', b: 1, c: Array<string>(200_000).fill('') };
    expect(newer.decode(older.encode(older.decode(newer.encode(message))))).toEqual(message);
  });

  it("does not let a request's unknown fields set the fields of another message type", () => {
    const { root } = protobuf.parse(`syntax = "proto3"; service S { rpc Add(NewUser) returns (User); }
      message NewUser { string name = 1; } message User { string name = 1; bool is_admin = 2; }`);
    const { input, output } = protobufCodec(root).of('s', 'add')!;
    const request = input.decode(output.encode({ name: 'ann', isAdmin: true })) as object;
    expect(output.decode(output.encode({ ...request, isAdmin: false }))).toEqual({ name: 'ann', isAdmin: false });
  });
});

it('an extension that is loaded after the first call is sent and read', () => {
  const { root } = protobuf.parse('message M { extensions 1 to 9; } service S { rpc Get(M) returns (M); }');
  const { input } = protobufCodec(root).of('s', 'get')!;
  input.decode(input.encode({}));
  protobuf.parse('extend M { optional int32 late = 1; }', root).root.resolveAll();
  expect(input.decode(input.encode({ '.late': 3 }))).toEqual({ '.late': 3 });
});

it('a nested enum inherits `enum_type = CLOSED` from its file', () => {
  const { root } = protobuf.parse(`edition = "2023"; option features.enum_type = CLOSED;
    message M { enum E { A = 0; } E e = 1; } service S { rpc Get(M) returns (M); }`);
  expect(() => protobufCodec(root).of('s', 'get')!.input.encode({ e: 7 })).toThrow('must be one of');
});

it('list items do not count toward the nesting limit', () => {
  const list = Array.from({ length: 200 }, () => ({ list: [] }));
  const { json } = codecsOf('repeated Outer list = 1;');
  expect(json!.input.decode(Buffer.from(JSON.stringify({ list })))).toEqual({ list });
});

it('fields named like Object.prototype members can be omitted', () => {
  const warnings = catchWarnings();
  const { input } = codecsOf('string constructor = 1; repeated bool to_string = 2; Outer value_of = 3;');
  expect(input.encode({})).toHaveLength(0);
  expect(warnings).toEqual([]);
  expect(() => input.encode({ constructor: () => 'a' })).toThrow('must be a string');
});

it('a oneof field set to 0 is encoded even if another field of the oneof is named `toString`', () => {
  const { input } = codecsOf('oneof by { int32 a = 1; string to_string = 2; }');
  expect(input.decode(input.encode({ a: 0 }))).toEqual({ a: 0 });
});

it.each(['float', 'double'])('a %s field keeps the fraction of a numeric string', (type) => {
  catchWarnings();
  const { input } = codecsOf(`${type} price = 1;`);
  expect(input.decode(input.encode({ price: '1.5' }))).toEqual({ price: 1.5 });
});
