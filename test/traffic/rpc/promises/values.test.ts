import { isDeepStrictEqual } from 'node:util';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { NotEncodableError } from '../../../../src/entries/codec.ts';
import { protobufCodec } from '../../../../src/entries/rpc.ts';
import { COMMON_CODECS } from '../../../../src/traffic/rpc/codecs.ts';
import { catchWarnings } from '../../../support/warnings.ts';

type LongClass = Record<'fromString', (text: string) => unknown>;

const INTEGERS = ['int', 'sint', 'uint', 'fixed', 'sfixed'].flatMap((kind) => [`${kind}32`, `${kind}64`]);
const KEYS = [...INTEGERS, 'bool', 'string'];
const TYPES = [...KEYS, 'float', 'double', 'bytes', 'Role', 'Inner'];

function codecOf(fields: string, syntax = 'proto3') {
  const { root } = protobuf.parse(`syntax = "${syntax}"; enum Role { ADMIN = 0; GUEST = 1; } message Inner {}
    message Outer { ${fields} } service S { rpc M(Outer) returns (Outer); }`);
  return protobufCodec(root).of('s', 'm')!.input;
}

const EDGES = [31, 32, 53, 63, 64].flatMap((bits) => [-1, 0, 1].map((step) => 2 ** bits + step));
const VALUES: readonly unknown[] = [
  ...[0, 1, -1, 0.5, 19.99, 2 ** 24 + 1, 1e39, NaN, Infinity, ...EDGES, ...EDGES.map((edge) => -edge), 1n],
  ...['', '1', 'false', 'GUEST', 'guest', 'constructor', 'Kovač 😀', '\ufeffa', '\ud83d', `${'a'.repeat(60)}\ude00`],
  ...[true, false, new Uint8Array([1]), new Int16Array([300]), [], [300], [undefined], {}],
  ...[new Map([['a', 1]]), new Set([1]), /a/, new Error('a'), new Date(NaN), Symbol('a')],
  ...[Object.assign(new Map([['a', 1]]), { ttl: 5 }), Object.assign(new Set([1]), { ttl: 5 })],
];

/**
 * Returns the values that the codec accepts. Checks that each round-trips unchanged, and that every
 * error names the path.
 */
function acceptedValues(
  codec: ReturnType<typeof codecOf>,
  values: readonly unknown[],
  wrap: (value: unknown) => unknown,
) {
  return values.filter((value) => {
    let bytes: Uint8Array;
    try {
      bytes = codec.encode(wrap(value));
    } catch (error) {
      if (!(error instanceof NotEncodableError && error.path.startsWith('field'))) throw error;
      return false;
    }
    expect(codec.decode(bytes)).toEqual(wrap(value));
    return true;
  });
}

describe('value fidelity', () => {
  it.each([...COMMON_CODECS])('%s never silently changes a value', (_, codec) => {
    expect(acceptedValues(codec, VALUES, (field) => ({ field }))).toEqual(
      expect.arrayContaining([19.99, 2 ** 64, '\ud83d']),
    );
    acceptedValues(codec, [...VALUES, undefined, null, () => 1], (item) => ({ field: [{ a: [item] }] }));
    const keys = VALUES.filter((value) => typeof value === 'string');
    acceptedValues(codec, keys, (key) => ({ field: { [key as string]: 1 } }));
    expect(() => codec.encode({ a: [1, { b: 1n }] })).toThrow('a[1].b is a bigint');
  });

  it.each(TYPES)('a Protobuf %s field never silently changes a value', (name) => {
    // These arrive with the field's type; `conversions.test.ts` checks them.
    const converted = {
      float: ['1', 1n, ...VALUES.filter((value) => typeof value === 'number' && Math.fround(value) !== value)],
      string: [1n, ...VALUES.filter(Number.isFinite)],
      bool: [0, 1, 1n],
      Role: [0, 1],
      bytes: ['', []],
    }[name] ?? ['1', 1n];
    const values = VALUES.filter((value) => !converted.some((other) => isDeepStrictEqual(other, value)));
    const all = [...values, null];
    const single = acceptedValues(codecOf(`${name} field = 1;`), values, (field) => ({
      field,
    }));
    expect(single).not.toEqual([]);
    expect(acceptedValues(codecOf(`optional ${name} field = 1;`), values, (field) => ({ field }))).toEqual(single);
    expect(acceptedValues(codecOf(`repeated ${name} field = 1;`), all, (item) => ({ field: [item] }))).toEqual(single);
    expect(acceptedValues(codecOf(`map<string, ${name}> field = 1;`), all, (a) => ({ field: { a } }))).toEqual(single);
  });

  it.each(KEYS)('a Protobuf map with %s keys never silently changes a key', (name) => {
    const wide = [63n, 64n].flatMap((bits) => [2n ** bits - 1n, 2n ** bits, -(2n ** bits)]);
    const keys = [...VALUES.filter((value) => typeof value !== 'symbol'), ...wide, '01', '-0', '12345678'].map(String);
    expect(
      acceptedValues(codecOf(`map<${name}, bool> field = 1;`), keys, (key) => ({ field: { [key as string]: true } })),
    ).not.toEqual([]);
  });

  it.each(['repeated int32', 'map<string, int32>'])(
    'a Protobuf %s field never silently changes a collection',
    (kind) => {
      acceptedValues(codecOf(`${kind} field = 1;`), VALUES, (field) => ({ field }));
    },
  );

  it.each([...COMMON_CODECS.values()])('a circular value is refused', (codec) => {
    const value: Record<string, unknown> = {};
    Object.assign(value, { a: value, b: value });
    expect(() => codec.encode(value)).toThrow(/circular|itself/);
  });
});

it.each([
  [{ id: 1, greet: () => 'hello' }, { id: 1 }],
  [
    [Object(1), Object(false)],
    [1, false],
  ],
  [{ toJSON: () => undefined }, null],
])('the JSON codec converts %o to %j', (sent, arrived) => {
  const codec = COMMON_CODECS.get('application/json')!;
  expect(codec.decode(codec.encode(sent))).toEqual(arrived);
});

describe('Protobuf', () => {
  const field = (value: unknown): object => ({ field: value });

  it.each([
    ['int32', -(2 ** 31), 2 ** 31 - 1],
    ['fixed32', 0, 2 ** 32 - 1],
    ['sfixed64', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER],
    ['uint64', 0, Number.MAX_SAFE_INTEGER],
  ])('accepts the whole range of %s', (name, min, max) => {
    expect(acceptedValues(codecOf(`${name} field = 1;`), [min - 1, min, max, max + 1], field)).toEqual([min, max]);
  });

  it.each(INTEGERS.filter((name) => name.endsWith('64')))(
    'throws instead of rounding when it decodes an unsafe %s',
    (name) => {
      const writer = protobuf.Writer.create().uint32(name.includes('fixed') ? 9 : 8);
      const bytes = writer[name as 'int64']('9007199254740993').finish();
      expect(() => codecOf(`${name} field = 1;`).decode(bytes)).toThrow('beyond the safe range');
    },
  );

  it.each([19.99, 2 ** 24 + 1, 1 / 3, 1e30, 1e-42, 1e-50])('rounds %d to the nearest float', (value) => {
    const codec = codecOf('float field = 1;');
    expect(codec.decode(codec.encode(field(value)))).toEqual(field(Math.fround(value)));
  });

  const long = (text: string): unknown => (protobuf.util.Long as unknown as LongClass).fromString(text);

  it.each([
    ['Role', 1, 'GUEST'],
    ['int64', '-5', -5],
    ['uint64', 5n, 5],
    ['sint64', long('-5'), -5],
    ['bytes', 'AQI=', Uint8Array.of(1, 2)],
    ['bytes', [0, 255], Uint8Array.of(0, 255)],
  ])('a %s field accepts the alternative representation %o', (name, sent, arrived) => {
    const codec = codecOf(`${name} field = 1;`);
    expect(codec.decode(codec.encode(field(sent)))).toEqual(field(arrived));
  });

  it.each([
    ['uint64', [long('-1'), -1n, 2n ** 64n, '1.5', ' 1', '0x1']],
    ['int64', [`${2n ** 63n}`]],
    ['bytes', ['hello', 'AQI', 'a b=', [256], [0.5], [-1]]],
  ])('does not silently accept invalid alternative forms of %s', (name, values) => {
    expect(acceptedValues(codecOf(`${name} field = 1;`), values, field)).toEqual([]);
  });

  describe('message fields', () => {
    const root = protobuf.Root.fromJSON(protobuf.common.get('google/protobuf/any.proto')!);
    protobuf.parse(
      `syntax = "proto3"; enum Role { option allow_alias = true; ADMIN = 0; GUEST = 1; VISITOR = 1; }
      message User { int64 user_id = 1; Role role = 2; bytes key = 3; oneof by { string a = 4; int32 b = 5; } }
      message Outer { User field = 1; google.protobuf.Any any = 2; } service S { rpc M(Outer) returns (Outer); }`,
      root,
    );
    const codec = protobufCodec(root).of('s', 'm')!.input;
    const User = root.lookupType('User');
    class Entity {
      role = 'VISITOR';
      greet = (): string => 'hello';
      get userId(): number {
        return 7;
      }
    }

    const created = User.create({ userId: 7, role: 1, a: '' });
    const decoded = User.decode(User.encode(created).finish());

    it.each([new Entity(), created, decoded])('accepts a class instance as a message', (user) => {
      expect(codec.decode(codec.encode(field(user)))).toMatchObject(field({ userId: 7, role: 'GUEST' }));
    });

    it('converts an enum name in a protobufjs message, which protobufjs would encode as 0', () => {
      catchWarnings();
      expect(codec.encode(field(User.create({ role: 'GUEST' })))).toEqual(codec.encode(field({ role: 1 })));
    });

    it('validates the message that it packs into an Any', () => {
      const packed = codec.decode(codec.encode({ any: { '@type': 'example.com/User', role: 'GUEST' } }));
      expect(packed).toEqual({ any: { type_url: 'example.com/User', value: Uint8Array.of(16, 1) } });
      expect(() => codec.encode({ any: { '@type': 'example.com/User', role: 'guest' } })).toThrow('any.role must');
      expect(() => codec.encode({ any: { '@type': 'example.com/Nobody' } })).toThrow('any has a @type');
    });

    it('refuses a misspelled field unless the right one is set', () => {
      expect(codec.encode(field({ userId: 1, user_id: 3 }))).toEqual(codec.encode(field({ userId: 1 })));
      expect(() => codec.encode(field({ user_id: 3 }))).toThrow('field.user_id is not a field of User; write userId');
    });
  });

  it('names the path of an invalid nested field without revealing its value', () => {
    const codec = codecOf('repeated Outer parts = 1; Role role = 2;');
    expect(() => codec.encode({ parts: [{}, { role: 'secret' }] })).toThrow(
      /^parts\[1\]\.role must be one of the strings ADMIN, GUEST$/,
    );
  });

  it('allows only one field of a oneof to be set', () => {
    const codec = codecOf('oneof by { string card = 1; int32 account = 2; }');
    expect(codec.decode(codec.encode({ card: null, account: 0, other: undefined }))).toEqual({ account: 0 });
    expect(() => codec.encode({ card: 'visa', account: 0 })).toThrow('card is in the same oneof as account');
  });

  it("enforces proto2's required fields and closed enums", () => {
    const codec = codecOf('required Role field = 1;', 'proto2');
    expect(acceptedValues(codec, [undefined, null, 7, 'GUEST'], field)).toEqual(['GUEST']);
  });
});
