import { describe, expect, it } from 'vitest';
import type { z } from 'zod';
import { protobufService } from '../../../../src/entries/rpc.ts';
import { openApiOf } from '../../../../src/entries/rpc/http.ts';
import { root, stock } from './shop.ts';

const { input: codec } = stock.codec!.of('', 'echoAll')!.json!;
const read = (text: string): unknown => codec.decode(Buffer.from(text));
const write = (value: unknown): unknown => JSON.parse(Buffer.from(codec.encode(value)).toString());

describe('ProtoJSON', () => {
  it.each([
    ['{"one_int32":"1e3","oneUint32":1.0}', { oneInt32: 1000, oneUint32: 1 }],
    ['{"oneUint64":"1.8446744073709551615e19"}', { oneUint64: 2n ** 64n - 1n }],
    ['{"Other name":"a","line2Total":1}', { renamed: 'a', line_2Total: 1 }],
    ['{"manyBytes":["-_8","+/8="]}', { manyBytes: [Uint8Array.of(251, 255), Uint8Array.of(251, 255)] }],
    ['{"oneFloat":3.4028235e38,"oneDouble":"-0"}', { oneFloat: Math.fround(3.4028235e38), oneDouble: -0 }],
    ['{"oneInt32":null,"manyInt32":null,"byBool":null,"unknown":1}', { oneInt32: 0, manyInt32: [], byBool: {} }],
    ['{"knownValue":null,"cardNumber":null,"account":0}', { knownValue: { nullValue: 'NULL_VALUE' }, account: 0n }],
    ['{"knownDuration":"-0.5s"}', { knownDuration: { seconds: 0n, nanos: -5e8 } }],
    ['{"knownTimestamp":"1969-12-31T23:59:59.25-00:01"}', { knownTimestamp: { seconds: 59n, nanos: 25e7 } }],
  ])('reads %s', (text, values) => {
    expect(read(text)).toMatchObject(values);
  });

  it.each([
    ['null', 'must be an object'],
    ['{"oneInt32":1.5}', 'oneInt32 must be a whole number'],
    ['{"oneInt32":""}', 'oneInt32 must be a whole number'],
    ['{"oneInt32":"2147483648"}', 'oneInt32 must be a whole number'],
    ['{"oneUint64":"-1"}', 'oneUint64 must be a whole number'],
    ['{"oneInt64":"9223372036854775808"}', 'oneInt64 must be a whole number'],
    ['{"oneInt64":9007199254740993}', 'send it as a string'],
    ['{"oneFloat":1e39}', 'must be a float'],
    ['{"oneDouble":1e999}', 'must be a double'],
    ['{"oneDouble":" 1"}', 'must be a double'],
    ['{"oneBool":"true"}', 'true or false'],
    ['{"oneString":"\\ud83d"}', 'lone surrogate'],
    ['{"oneBytes":"a"}', 'base64'],
    ['{"oneBytes":[1]}', 'base64'],
    ['{"color":"1"}', 'one of the strings'],
    ['{"manyInt32":[null]}', 'manyInt32[0]'],
    ['{"byInt64":{"x":"1"}}', 'key that is not of type int64'],
    ['{"oneInt32":1,"one_int32":2}', 'twice'],
    ['{"cardNumber":"","account":1}', 'same oneof'],
    ['{"record":{}}', 'is required'],
    ['{"knownTimestamp":"2030-02-30T00:00:00Z"}', 'must be a time'],
    ['{"knownTimestamp":"0001-01-01T00:00:00+01:00"}', 'must be a time'],
    ['{"knownDuration":"315576000001s"}', 'must be a duration'],
    ['{"knownFieldMask":"user_id"}', 'camel case'],
    ['{"knownAny":{"@type":"a/shop.Nothing"}}', '@type'],
  ])('refuses %s', (text, problem) => {
    expect(() => read(text)).toThrow(
      expect.objectContaining({ code: 'malformed', message: expect.stringContaining(problem) }),
    );
  });

  it.each([
    '0001-01-01T00:00:00',
    '1900-03-01T00:00:00',
    '2000-02-29T12:00:00',
    '2024-12-31T23:59:59',
    '9999-12-31T23:59:59',
  ])('agrees with Date on the timestamp %s', (time) => {
    const [knownTimestamp, json] = [{ seconds: BigInt(Date.parse(`${time}Z`) / 1000) }, { knownTimestamp: `${time}Z` }];
    expect(write({ knownTimestamp })).toEqual(json);
    expect(read(JSON.stringify(json))).toMatchObject({ knownTimestamp });
  });

  it('refuses JSON that is nested too deep', () => {
    expect(() => read(`{"knownValue":${'['.repeat(1000)}${']'.repeat(1000)}}`)).toThrow('nested more than 100 levels');
  });

  it('refuses an unsafe int64 instead of rounding it when the service uses numbers', () => {
    const { input } = protobufService(root, 'Stock').codec!.of('', 'echoAll')!.json!;
    expect(() => input.decode(Buffer.from('{"knownInt64Value":"9007199254740993"}'))).toThrow('beyond the safe range');
  });

  it('omits implicit defaults, but keeps explicitly set defaults and negative zero', () => {
    const value = { oneInt32: 0, color: 'RED', manyBool: [], maybeCount: 0, knownBoolValue: {}, oneDouble: -0 };
    expect(write(value)).toEqual({ maybeCount: '0', knownBoolValue: false, oneDouble: '-0' });
  });

  it('round-trips extensions under their full names', () => {
    const message = { record: { recordId: 1, '[old.extra_note]': 'a' } };
    expect(write(read(JSON.stringify(message)))).toEqual(message);
  });

  it.each([
    ['knownTimestamp', { seconds: 253_402_300_800 }],
    ['knownTimestamp', { nanos: -1 }],
    ['knownDuration', { seconds: 1, nanos: -1 }],
    ['knownFieldMask', { paths: ['userId'] }],
    ['knownValue', { stringValue: null }],
    ['knownValue', { numberValue: NaN }],
    ['knownAny', { type_url: 'a/shop.Nothing' }],
  ])('refuses to encode %s with the value %o', (path, value) => {
    expect(() => write({ [path]: value })).toThrow(expect.objectContaining({ code: 'not-encodable', path }));
  });
});

describe('the JSON Schema of a message', () => {
  const schemaOf = (name: 'reserve' | 'echoAll', target: string) =>
    (stock.methods[name].input['~standard'] as unknown as z.ZodType['~standard']).jsonSchema.input({ target });

  it('describes ProtoJSON, with the comments of the file', () => {
    expect(schemaOf('reserve', 'draft-2020-12')).toEqual({
      type: 'object',
      title: 'Item',
      properties: {
        itemName: { type: 'string', description: 'What the shop calls it.' },
        count: { type: 'string', format: 'int64', pattern: '^-?\\d+$' },
        tag: { type: 'string', contentEncoding: 'base64' },
      },
    });
  });

  it.each([
    ['draft-2020-12', '$defs'],
    ['draft-07', 'definitions'],
  ])('uses references for other messages and for itself (%s)', (target, home) => {
    expect(schemaOf('echoAll', target)).toMatchObject({
      properties: { record: { $ref: `#/${home}/old.Record` }, knownTimestamp: { format: 'date-time' } },
      [home]: {
        'old.Record': { required: ['recordId'] },
        'shop.Shelf': { properties: { things: { items: { $ref: '#' } } } },
      },
    });
  });

  it('allows one field of a oneof, or none', () => {
    const each = ['cardNumber', 'account', 'part', 'nothing'].map((name) => ({ required: [name] }));
    expect(schemaOf('echoAll', 'draft-07')['allOf']).toEqual([{ oneOf: [...each, { not: { anyOf: each } }] }]);
  });

  it('produces an OpenAPI document in which every reference resolves', () => {
    const document = openApiOf([stock], { title: 'Shop', version: '1' });
    const names = Array.from(
      JSON.stringify(document).matchAll(/"\$ref":"#\/components\/schemas\/(.*?)"/g),
      ([, name]) => name,
    );
    expect(document.paths).toHaveProperty(['/shop.Stock/EchoAll']);
    expect(names.join()).toContain('old.Record');
    expect(Object.keys(document.components.schemas)).toEqual(expect.arrayContaining(names));
  });

  it('throws for an unsupported target', () => {
    expect(() => schemaOf('reserve', 'openapi-3.0')).toThrow('draft-2020-12 or draft-07');
  });
});

describe('ProtoJSON of special values', () => {
  const any = (name: string, fields: object) => ({ knownAny: { '@type': `type.googleapis.com/${name}`, ...fields } });

  it.each<object>([
    { knownStruct: { a: 1.5, b: [null, 'x', false, { c: [] }] } },
    { knownListValue: [0, '', true] },
    { knownDuration: '-1.500s', knownFieldMask: 'userId,name' },
    { knownFieldMask: '', knownAny: {} },
    { color: 'BLUE', colors: ['RED', 'INFRARED', 7], nothing: null },
    { manyDouble: ['NaN', 'Infinity', '-Infinity'] },
    { record: { recordId: 1, lineitem: [{ unitPrice: -1 }, {}, { unitPrice: 3 }] } },
    { entry: { needed: 'a', next: { needed: 'b' }, level: 'HIGH' } },
    any('shop.Item', { itemName: 'a', count: '3' }),
    any('google.protobuf.Duration', { value: '3s' }),
    any('google.protobuf.Int32Value', { value: 0 }),
    any('google.protobuf.Value', { value: null }),
  ])('round-trips %j', (json) => {
    expect(write(read(JSON.stringify(json)))).toEqual(json);
  });

  it('treats null for an enum or a message as unset', () => {
    expect(read('{"maybeColor":null,"knownStruct":null,"part":null}')).toEqual(read('{}'));
  });

  it.each([
    ['{"manyInt32":1}', 'must be an array'],
    ['{"colors":[null]}', 'must be one of'],
    ['{"oneBytes":"AQ I="}', 'must be base64'],
    ['{"oneFloat":[1]}', 'must be a float'],
    ['{"knownAny":{"value":1}}', 'must have a @type'],
  ])('refuses %s', (text, problem) => {
    expect(() => read(text)).toThrow(problem);
  });
});
