import { ScalarType } from '@bufbuild/protobuf';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { serviceRegistryOf, root } from './shop.ts';

const registry = serviceRegistryOf(root, 'shop.Stock');
const fieldOf = (type: string, name: string) => registry.getMessage(type)!.fields.find((field) => field.name === name)!;
const [EXPLICIT, IMPLICIT, REQUIRED] = [1, 2, 3];

describe('the descriptors of a service', () => {
  it('list its methods with their kinds and idempotency levels', () => {
    const { methods } = registry.getService('shop.Stock')!;
    expect(
      methods.map(({ name, methodKind, idempotency, input }) => [name, methodKind, idempotency, input.typeName]),
    ).toEqual([
      ['Reserve', 'unary', 0, 'shop.Item'],
      ['Watch', 'server_streaming', 1, 'shop.Item'],
      ['Load', 'client_streaming', 2, 'shop.Item'],
      ['Pass', 'bidi_streaming', 0, 'shop.Item'],
      ['Reset', 'unary', 0, 'google.protobuf.Empty'],
      ['EchoAll', 'unary', 0, 'shop.Everything'],
    ]);
  });

  it.each([
    ['shop.Everything', 'one_sfixed64', { scalar: ScalarType.SFIXED64, jsonName: 'oneSfixed64', presence: IMPLICIT }],
    ['shop.Everything', 'renamed', { jsonName: 'Other name' }],
    ['shop.Everything', 'line_2_total', { jsonName: 'line2Total', deprecated: true }],
    ['shop.Everything', 'by_sint32', { fieldKind: 'map', mapKey: ScalarType.SINT32, enum: { name: 'Color' } }],
    ['shop.Everything', 'maybe_count', { presence: EXPLICIT, oneof: undefined }],
    ['shop.Everything', 'part', { oneof: { name: 'payment' }, message: { typeName: 'shop.Everything.Part' } }],
    ['shop.Everything', 'many_int32', { packed: true }],
    ['shop.Everything', 'colors', { packed: false }],
    ['old.Record', 'record_id', { presence: REQUIRED }],
    ['old.Record', 'loose', { packed: false }],
    ['old.Record', 'tight', { packed: true }],
    ['old.Record', 'lineitem', { fieldKind: 'list', delimitedEncoding: true }],
    ['modern.Entry', 'told', { presence: EXPLICIT }],
    ['modern.Entry', 'untold', { presence: IMPLICIT }],
    ['modern.Entry', 'needed', { presence: REQUIRED }],
    ['modern.Entry', 'loose', { packed: false }],
    ['modern.Entry', 'next', { delimitedEncoding: true }],
    ['modern.Entry', 'level', { enum: { open: false } }],
  ])('describe the field %s.%s correctly', (type, name, expected) => {
    expect(fieldOf(type, name)).toMatchObject(expected);
  });

  it('have the defaults and extensions of proto2', () => {
    const fields = ['note', 'kind', 'limit', 'mark'].map((name) => fieldOf('old.Record', name));
    const defaults = fields.map((field) => 'getDefaultValue' in field && field.getDefaultValue());
    expect(defaults).toEqual(['none', 2, -Infinity, new TextEncoder().encode('é!')]);
    expect(registry.getExtensionFor(registry.getMessage('old.Record')!, 100)?.typeName).toBe('old.extra_note');
  });

  it('put well-known types in their standard files, and reveal no local path', () => {
    const types = ['shop.Shelf', 'old.Record', 'google.protobuf.ListValue', 'google.protobuf.FieldMask'];
    expect(types.map((name) => registry.getMessage(name)!.file.name)).toEqual([
      'shop',
      'old-proto2',
      'google/protobuf/struct',
      'google/protobuf/field_mask',
    ]);
  });

  it('omit types that the service does not use', () => {
    expect([registry.get('shop.Secret'), registry.get('shop.Unserved')]).toEqual([undefined, undefined]);
  });

  it('have no import cycle when two packages use each other or a package is missing', () => {
    const mutual = new protobuf.Root();
    const texts = ['package a; message Low {}', 'package b; message Mid { a.Low low = 1; }'];
    texts.push('package a; message Top { b.Mid mid = 1; }', 'service S { rpc Get(a.Top) returns (a.Low); }');
    for (const text of texts) protobuf.parse(`syntax = "proto3"; ${text}`, mutual);
    const imports = [...serviceRegistryOf(mutual, 'S').files].map(({ name, proto }) => [name, proto.dependency]);
    expect(Object.fromEntries(imports)).toEqual({
      'no-package': ['a/Top.proto', 'a/Low.proto'],
      'a/Top': ['b/Mid.proto'],
      'b/Mid': ['a/Low.proto'],
      'a/Low': [],
    });
  });

  it('are the same for a root that was restored from JSON', () => {
    const again = serviceRegistryOf(protobuf.Root.fromJSON(root.toJSON()), 'shop.Stock');
    expect([...again.files].map(({ proto }) => proto)).toEqual([...registry.files].map(({ proto }) => proto));
  });
});

it("a service's descriptor lists only its own methods when the registry has two services", () => {
  const { methods } = serviceRegistryOf(root, 'shop.Stock', 'shop.Unserved').getService('shop.Unserved')!;
  expect(methods.map(({ name }) => name)).toEqual(['Tell']);
});

it('descriptors for edition 2023 keep packing, open enums, 64-bit defaults and extension types', () => {
  const parsed = protobuf.parse(`edition = "2023"; enum E { A = 0; } message Extra {}
    message M { repeated int32 a = 1; E b = 2; int64 c = 3 [default = -7]; extensions 9 to 10; }
    extend M { Extra extra = 10; } service S { rpc Get(M) returns (M); }`);
  const own = serviceRegistryOf(parsed.root, 'S');
  const { fields, proto } = own.getMessage('M')!;
  expect(fields).toMatchObject([{ packed: true }, { enum: { open: true } }, { proto: { defaultValue: '-7' } }]);
  expect(proto.extensionRange).toMatchObject([{ start: 9, end: 11 }]);
  expect(own.getExtension('extra')?.message?.typeName).toBe('Extra');
});
