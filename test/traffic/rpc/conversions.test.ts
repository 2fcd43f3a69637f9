import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { jsonCodec, protobufCodec, protobufService } from 'quorate/rpc';
import { toJsonText } from '../../../src/traffic/rpc/json.ts';
import { catchWarnings } from '../../support/warnings.ts';

describe('JSON encoding', () => {
  const codec = jsonCodec().of('s', 'm')!.input;
  const changed = [NaN, -Infinity, undefined, new Date(NaN), Symbol('a'), () => 1, /a/, new Error('a')];
  const lost = [new Map(), new Set(), 1n, Buffer.of(1), new ArrayBuffer(1)];

  it.each([...changed, ...lost])('refuses %o with its path', (item) => {
    const error = expect.objectContaining({ code: 'not-encodable', outcome: 'failed', path: 'a[1]' });
    expect(() => codec.encode({ a: [1, item] })).toThrow(error);
    expect(() => toJsonText({ a: [1, item] })).toThrow(error);
  });
});

describe('Protobuf', () => {
  const rootOf = (fields: string) =>
    protobuf.parse(`syntax = "proto3"; enum Role { ADMIN = 0; GUEST = 1; } message Note { string message = 1; }
      message Row { ${fields} } service S { rpc M(Row) returns (Row); }`).root;
  const codecsOf = (fields: string) => protobufCodec(rootOf(fields), { int64: 'bigint' }).of('s', 'm')!;

  it.each<[string, unknown, unknown]>([
    ['int32', null, 0],
    ['int32', '-042', -42],
    ['int32', 7n, 7],
    ['int64', '9007199254740993.00', 2n ** 53n + 1n],
    ['double', '19.90', 19.9],
    ['double', '-0.000000125', -1.25e-7],
    ['double', '0.00', 0],
    ['double', 2n ** 53n, 2 ** 53],
    ['string', null, ''],
    ['string', 7n, '7'],
    ['string', 19.99, '19.99'],
    ['string', new Date(5), '1970-01-01T00:00:00.005Z'],
    ['bool', 1, true],
    ['bool', 0n, false],
    ['optional Role', null, undefined],
    ['repeated int32', null, []],
    ['repeated int32', ['1', 2n, 3], [1, 2, 3]],
    ['repeated Note', [{ message: 1 }], [{ message: '1' }]],
    ['map<int32, int32>', { 1: '2', 3: undefined }, { 1: 2 }],
    ['map<string, int32>', null, {}],
  ])('a %s field converts the value %o exactly, without a warning', (type, field, arrived) => {
    const warnings = catchWarnings();
    const { input, output, json } = codecsOf(`${type} field = 1;`);
    for (const codec of [input, output, json!.output])
      expect(codec.decode(codec.encode({ field }))).toEqual({ field: arrived });
    expect(warnings).toEqual([]);
  });

  it.each<[string, unknown[]]>([
    ['int32', [3e9, '3000000000', 19.99, 1.1 * 100, '1.5', NaN, 'many', '', true, false, {}]],
    ['uint64', [-1, 2 ** 64, 1.7e18, new Date(1), { low: 1, high: 0 }]],
    ['float', [1e39, '1e39', 'much', []]],
    ['double', ['0.12345678901234567890', 2n ** 53n + 1n, '', ' 1', '0x10', { toString: () => '0.5' }]],
    ['string', [{}, [{}], Buffer.from('a'), () => 'a', new URL('a:b'), new Date(NaN), NaN, true, 'a\ud83d']],
    ['bool', ['false', 'true', '1', '', 2, Buffer.of(0)]],
    ['bytes', ['hello', '-_8', 5, false, Uint16Array.of(3)]],
    ['Role', ['guest', '1', '', true]],
    ['Note', [new Date(1), new Error('a'), 'a', '', false, [], ['a']]],
    ['repeated int32', [[null], [undefined], '', 0, new Set([1])]],
    ['map<int32, int32>', [new Map(), [], { a: 1 }, { '01': 1 }, { 1: 3e9 }, { 1: null }]],
    ['map<bool, int32>', [{ 0: 1 }]],
    ['map<string, int32>', [{ 'a\ud83d': 1 }]],
  ])('a %s field refuses the values that it would change', (type, values) => {
    const { input, json } = codecsOf(`string first = 1; ${type} field = 2;`);
    for (const codec of [input, json!.input])
      for (const field of values) expect(() => codec.encode({ first: null, field })).toThrow(/^field/);
  });

  it('refuses two fields of a oneof, even if one is empty', () => {
    const { input } = codecsOf('oneof by { string card = 1; int32 account = 2; }');
    expect(() => input.encode({ card: '', account: 5 })).toThrow('same oneof');
  });

  it('refuses another spelling of a missing field, and leaves out other keys without a warning', () => {
    const warnings = catchWarnings();
    const { input } = codecsOf('int32 price_cents = 1;');
    expect(() => input.encode({ price_cents: 499 })).toThrow('price_cents is not a field of Row; write priceCents');
    const row = { price_cents: 499, priceCents: 499, secret: 'a' };
    expect([input.decode(input.encode(row)), warnings]).toEqual([{ priceCents: 499 }, []]);
  });

  it('does not convert input that arrives in another format', () => {
    const { input } = protobufService(rootOf('string field = 1;'), 'S').methods['m']!;
    expect(input['~standard'].validate({ field: 1 })).toEqual({ issues: [{ message: 'field must be a string' }] });
  });
});

it('toJsonText() accepts objects that only resemble a Buffer or have a custom toStringTag', () => {
  expect(
    toJsonText([{ type: 'Buffer' }, Object.assign(Object.create(null), { [Symbol.toStringTag]: 'Row', id: 1 })]),
  ).toBe('[{"type":"Buffer"},{"id":1}]');
});

it('stored JSON refuses a function as the whole value', () => {
  expect(() => toJsonText(() => 1)).toThrow('is a function');
});
