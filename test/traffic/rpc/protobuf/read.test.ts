import protobuf from 'protobufjs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { protobufCodec } from '../../../../src/entries/rpc.ts';
import { codecsOf } from './shop.ts';

const BIGINT = { int64: 'bigint' } as const;
const hex = (text: string): Uint8Array => Buffer.from(text.replaceAll(' ', ''), 'hex');

describe('64-bit integers', () => {
  const SIGNED = [-(2n ** 63n), -1n, 0n, 2n ** 53n + 1n, 2n ** 63n - 1n];
  const UNSIGNED = [0n, 2n ** 53n + 1n, 2n ** 63n, 2n ** 64n - 1n];

  it.each(['int64', 'sint64', 'sfixed64', 'uint64', 'fixed64'])('keep all bits of a %s as bigints', (type) => {
    const { input } = codecsOf(`${type} a = 1; repeated ${type} b = 2; map<${type}, ${type}> c = 3;`, 'proto3', BIGINT);
    for (const a of /^[uf]/.test(type) ? UNSIGNED : SIGNED) {
      const value = { a, b: [a], c: { [String(a)]: a } };
      expect(input.decode(input.encode(value))).toEqual(value);
    }
  });

  it.each([
    ['int64', '9223372036854775808', '-9223372036854775808 to 9223372036854775807'],
    ['uint64', '-1', '0 to 18446744073709551615'],
  ])('are refused with the valid range of %s when a string is out of range', (type, a, range) => {
    expect(() => codecsOf(`${type} a = 1;`).input.encode({ a })).toThrow(range);
  });

  it('round-trip as a map key even if their eight bytes look like ASCII digits', () => {
    const { input } = codecsOf('map<int64, bool> a = 1;');
    const value = { a: { [String(0x3837363534333231n)]: true, 12345678: false } };
    expect(input.decode(input.encode(value))).toEqual(value);
  });

  it('throw an error that names the field and the `int64` option when they overflow a number', () => {
    const { input } = codecsOf('map<string, uint64> sums = 1;');
    expect(() => input.decode(input.encode({ sums: { a: 2n ** 53n } }))).toThrow(/sums.*int64: 'bigint'/);
  });

  it('lose no precision when the `long` package is missing', () => {
    const { Long } = protobuf.util;
    const use = (given: unknown): void => (Object.assign(protobuf.util, { Long: given }), protobuf.configure());
    onTestFinished(() => use(Long));
    use(null);
    const { input } = codecsOf('uint64 a = 1; map<int64, bool> b = 2;', 'proto3', BIGINT);
    expect(input.decode(hex('08 ffffffffffffffffff01'))).toEqual({ a: 2n ** 64n - 1n, b: {} });
    expect(input.decode(input.encode({ a: 5, b: { 6: true } }))).toEqual({ a: 5n, b: { 6: true } });
    for (const a of [2n ** 53n + 1n, '9007199254740993'])
      expect(input.decode(input.encode({ a }))).toEqual({ a: BigInt(a), b: {} });
    expect(() => input.encode({ b: { '9007199254740993': true } })).toThrow('needs the package long');
  });
});

describe('a decoded message', () => {
  it.each(['proto2', 'proto3'])('is refused in %s for a string or map key that is not UTF-8', (syntax) => {
    const { input } = codecsOf('optional string a = 1; map<string, bool> b = 2;', syntax);
    for (const bytes of ['0a 01 ff', '0a 03 eda080', '12 03 0a01ff'])
      expect(() => input.decode(hex(bytes))).toThrow('not UTF-8');
  });

  it.each(['proto2', 'proto3'])('keeps an unknown number of an enum in %s', (syntax) => {
    const { input } = codecsOf('optional Role a = 1; repeated Role b = 2; map<bool, Role> c = 3;', syntax);
    expect(input.decode(hex('0807 1001 1007 1a021007'))).toEqual({ a: 7, b: ['GUEST', 7], c: { false: 7 } });
  });

  it.each(['proto2', 'proto3'])('distinguishes an optional field set to 0 from a missing field in %s', (syntax) => {
    const { input } = codecsOf('optional int32 a = 1; optional int32 b = 2;', syntax);
    expect(input.decode(input.encode({ a: 0 }))).toStrictEqual({ a: 0 });
  });

  it('has the defaults of proto2 with protobufCodec', () => {
    const { root } = protobuf.parse(`message M { optional int64 a = 1 [default = 5]; optional string b = 2; }
      service S { rpc Get(M) returns (M); }`);
    expect(protobufCodec(root).of('s', 'get')!.input.decode(hex(''))).toEqual({ a: 5, b: '' });
  });

  it('has only the last field of a oneof', () => {
    expect(codecsOf('oneof by { int32 a = 1; int32 b = 2; }').input.decode(hex('1001 0800'))).toStrictEqual({ a: 0 });
  });

  it('merges a nested message that occurs twice', () => {
    const { input } = codecsOf('Outer inner = 1; repeated int32 list = 2; int32 n = 3;');
    expect(input.decode(hex('0a04 1001 1805 0a02 1002'))).toMatchObject({ inner: { list: [1, 2], n: 5 } });
  });

  it('may have unknown fields of all wire types', () => {
    const unknown = '1001 190000000000000000 220100 2b08012c 3500000000 0d00000000';
    const [{ input }, bytes] = [codecsOf('int32 a = 1;'), hex(`0805 ${unknown}`)];
    expect(structuredClone(input.decode(bytes))).toEqual({ a: 5 });
    expect(input.encode(input.decode(bytes)).toHex()).toBe(bytes.toHex());
  });

  it.each(['0a01 10 05', '0a02 1a01 61'])('is refused if a field runs past the end of its message: %s', (bytes) => {
    expect(() => codecsOf('Outer a = 1; int32 b = 2; string c = 3;').input.decode(hex(bytes))).toThrow('cut short');
  });

  it('is refused without a required field', () => {
    expect(() => codecsOf('required int32 a = 1;', 'proto2').input.decode(hex(''))).toThrow('required field a');
  });

  it('may have the key __proto__ in a map', () => {
    const { input, json } = codecsOf('map<string, Outer> a = 1;');
    const { a } = json!.input.decode(Buffer.from('{"a":{"__proto__":{}}}')) as { a: object };
    expect([Object.keys(a), Object.getPrototypeOf(a)]).toEqual([['__proto__'], Object.prototype]);
    expect(Buffer.from(input.encode({ a })).includes('__proto__')).toBe(true);
  });

  it('may be nested 100 levels', () => {
    const { input } = codecsOf('Outer inner = 1;');
    const wrap = (bytes: Uint8Array) => protobuf.Writer.create().uint32(10).bytes(bytes).finish();
    const deepest = Array.from({ length: 100 }).reduce<Uint8Array>(wrap, hex(''));
    expect(input.decode(deepest)).toHaveProperty('inner');
    expect(() => input.decode(wrap(deepest))).toThrow('nested more than 100 levels');
    expect(() => input.decode(hex('13'.repeat(10_000)))).toThrow('nested more than 100 levels');
  });
});

describe('withoutDefaults', () => {
  it.each([
    ['Outer', { n: 1 }],
    ['repeated Outer', [{ n: 1 }, {}]],
    ['map<string, Outer>', { x: { n: 1 }, y: {} }],
  ])('removes the defaults nested in a field of type %s', (type, a) => {
    const codecs = codecsOf(`${type} a = 1; int32 n = 2; string added = 3;`);
    expect(codecs.withoutDefaults!(codecs.input.decode(codecs.input.encode({ a })))).toEqual({ a });
  });

  it('removes bytes only if they are empty', () => {
    const codecs = codecsOf('bytes a = 1;');
    const isKept = (bytes: string): boolean => 'a' in (codecs.withoutDefaults!({ a: hex(bytes) }) as object);
    expect(['', '00', '21'].filter(isKept)).toEqual(['00', '21']);
  });
});
