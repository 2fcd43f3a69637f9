import protobuf from 'protobufjs';
import { beforeEach, describe, expect, it } from 'vitest';
import { jsonCodec, protobufCodec, protobufService } from 'quorate/rpc';
import { resetWarnings } from '../../../src/base/core/report.ts';
import { toJsonText } from '../../../src/traffic/rpc/json.ts';
import { catchWarnings } from '../../support/warnings.ts';

beforeEach(resetWarnings);

describe('JSON encoding', () => {
  const codec = jsonCodec().of('s', 'm')!.input;
  const changed = [NaN, -Infinity, undefined, new Date(NaN), Symbol('a'), () => 1, /a/, new Error('a')];

  it.each(changed)('the call codec encodes %o like JSON.stringify, and warns once with the path', (item) => {
    const warnings = catchWarnings();
    for (const key of ['a', 'b', 'c']) {
      const value = { [key]: [1, item] };
      expect(new TextDecoder().decode(codec.encode(value))).toBe(JSON.stringify(value));
    }
    expect(warnings).toMatchObject([{ message: expect.stringContaining('a[1] is') }]);
  });

  it.each(changed)('toJsonText() refuses to store %o', (item) => {
    expect(() => toJsonText([item])).toThrow('[0] is');
  });

  it.each([new Map(), new Set(), 1n, Buffer.of(1), new ArrayBuffer(1)])(
    'the call codec refuses %o even after a NaN',
    (lost) => {
      catchWarnings();
      expect(() => codec.encode({ mean: NaN, lost })).toThrow(expect.objectContaining({ path: 'lost' }));
    },
  );
});

describe('Protobuf', () => {
  const rootOf = (fields: string) =>
    protobuf.parse(`syntax = "proto3"; enum Role { ADMIN = 0; GUEST = 1; } message Note { string message = 1; }
      message Row { ${fields} } service S { rpc M(Row) returns (Row); }`).root;
  const codecsOf = (fields: string) => protobufCodec(rootOf(fields), { int64: 'bigint' }).of('s', 'm')!;

  it.each<[string, unknown, unknown]>([
    ['int32', null, 0],
    ['int32', '-042', -42],
    ['int32', true, 1],
    ['int32', 1.1 * 100, 110],
    ['int64', '9007199254740993.00', 2n ** 53n + 1n],
    ['int64', 1.7e18, 17n * 10n ** 17n],
    ['int64', { low: -2, high: -1 }, -2n],
    ['double', '19.99', 19.99],
    ['double', { toString: () => '0.5' }, 0.5],
    ['string', null, ''],
    ['string', 7n, '7'],
    ['string', new URL('a:b'), 'a:b'],
    ['string', Buffer.from('é'), 'é'],
    ['string', 'a\ud83d', 'a\ufffd'],
    ['bool', 1, true],
    ['bool', 0, false],
    ['bool', 'true', true],
    ['bytes', '-_8', Uint8Array.of(251, 255)],
    ['bytes', Uint16Array.of(3), Uint8Array.of(3)],
    ['optional Role', '', undefined],
    ['Note', new Error('lost'), { message: 'lost' }],
    ['repeated int32', null, []],
    ['repeated int32', ['1', null, 3], [1, 0, 3]],
    ['repeated Note', [{ message: 1 }], [{ message: '1' }]],
    ['map<int32, int32>', { '01': '2' }, { 1: 2 }],
    ['map<bool, int32>', { 0: 5, 1: 6 }, { false: 5, true: 6 }],
    ['map<string, int32>', null, {}],
  ])('a %s field coerces the value %o and warns once', (type, field, arrived) => {
    const warnings = catchWarnings();
    const { input, output, json } = codecsOf(`${type} field = 1;`);
    for (const codec of [input, output, json!.output])
      expect(codec.decode(codec.encode({ field }))).toEqual({ field: arrived });
    expect(warnings).toMatchObject([{ message: expect.stringContaining('Row: field') }]);
  });

  it.each<[string, unknown[]]>([
    ['int32', [3e9, '3000000000', 19.99, 19.99 * 100, '1.5', NaN, 'many', {}]],
    ['uint64', [-1, 2 ** 64, new Date(1)]],
    ['float', [1e39, '1e39', 'much', []]],
    ['string', [{}, [{}], Uint8Array.of(1), Buffer.of(255), () => 'a']],
    ['bool', ['false', '0', 'No', Buffer.of(0)]],
    ['bytes', ['hello', 5, Uint16Array.of(256)]],
    ['Role', ['guest', '1', true]],
    ['Note', [new Date(1), 'a', ['a']]],
    ['repeated string', [[null], 'a', new Set(['a'])]],
    ['map<int32, int32>', [new Map([[1, 1]]), { a: 1 }, { 1: 3e9 }]],
  ])(
    'a %s field rejects values that cannot be coerced safely, even after another field was coerced',
    (type, values) => {
      const { input } = codecsOf(`string first = 1; ${type} field = 2;`);
      for (const field of values) expect(() => input.encode({ first: null, field })).toThrow(/^field/);
    },
  );

  it('leaves out an empty field of a oneof if a later one is set', () => {
    catchWarnings();
    const { input } = codecsOf('oneof by { string card = 1; int32 account = 2; }');
    expect(input.decode(input.encode({ card: '', account: 5 }))).toEqual({ account: 5 });
  });

  it('does not coerce input that arrives in another format', () => {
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
