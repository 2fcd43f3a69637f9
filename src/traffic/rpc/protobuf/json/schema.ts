/** Derives a JSON Schema from a Protobuf message type, for OpenAPI documents. */
import { InvalidOptionError } from '../../../../core/errors.ts';
import {
  isMessage,
  isWrapper,
  jsonNameOf,
  nameOf,
  wellKnownName,
  type ProtoDeclaration,
  type Field,
  type MessageType,
} from '../reflected.ts';

type Schema = Record<string, unknown>;

/** The keyword for shared definitions in each version of JSON Schema. */
const DEFINITIONS: ReadonlyMap<string, string> = /* @__PURE__ */ new Map([
  ['draft-2020-12', '$defs'],
  ['draft-07', 'definitions'],
]);

const WELL_KNOWN: ReadonlyMap<string, Schema> = /* @__PURE__ */ new Map(
  /* @__PURE__ */ Object.entries({
    Any: { type: 'object', properties: { '@type': { type: 'string' } }, additionalProperties: true },
    Duration: { type: 'string', pattern: '^-?\\d+(\\.\\d{1,9})?s$' },
    FieldMask: { type: 'string' },
    ListValue: { type: 'array', items: {} },
    NullValue: { type: 'null' },
    Struct: { type: 'object', additionalProperties: true },
    Timestamp: { type: 'string', format: 'date-time' },
    Value: {},
  }),
);

/**
 * The JSON Schema of a message's canonical ProtoJSON. Parsers accept more, such as a field's `.proto` name.
 *
 * @throws InvalidOptionError
 */
export function jsonSchemaOf(root: MessageType, target: string): Schema {
  const definitionsKey = DEFINITIONS.get(target);
  if (definitionsKey === undefined)
    throw new InvalidOptionError('target', target, [...DEFINITIONS.keys()].join(' or '));
  const used = new Set<MessageType>();
  const refTo = (type: MessageType): Schema => {
    if (type === root) return { $ref: '#' };
    used.add(type);
    return { $ref: `#/${definitionsKey}/${nameOf(type)}` };
  };
  const schema = wellKnownSchema(root) ?? messageSchema(root, refTo);
  const definitions: Schema = {};
  for (const type of used) definitions[nameOf(type)] = messageSchema(type, refTo); // may add to `used` during iteration
  return used.size === 0 ? schema : { ...schema, [definitionsKey]: definitions };
}

function wellKnownSchema(type: ProtoDeclaration): Schema | undefined {
  const name = wellKnownName(type);
  if (isMessage(type) && isWrapper(name)) return scalarSchema(type.fieldsById[1]!.type);
  return WELL_KNOWN.has(name) ? structuredClone(WELL_KNOWN.get(name)) : undefined;
}

type RefFactory = (type: MessageType) => Schema;

function messageSchema(type: MessageType, refTo: RefFactory): Schema {
  const { fieldsArray, oneofsArray } = type;
  const properties = fieldsArray.map((field) => [
    jsonNameOf(field),
    { ...fieldSchema(field, refTo), ...annotationsOf(field) },
  ]);
  const required = fieldsArray.filter((field) => field.required).map(jsonNameOf);
  const allOf = oneofsArray
    .filter(({ oneof }) => oneof.length > 1)
    .map(({ oneof }) => oneof.map((name) => ({ required: [jsonNameOf(type.fields[name]!)] })))
    .map((alternatives) => ({ oneOf: [...alternatives, { not: { anyOf: alternatives } }] }));
  return {
    type: 'object',
    title: type.name,
    ...annotationsOf(type),
    properties: Object.fromEntries(properties),
    ...(required.length > 0 && { required }),
    ...(allOf.length > 0 && { allOf }),
  };
}

function annotationsOf({ comment, options }: ProtoDeclaration): Schema {
  return { ...(comment && { description: comment }), ...(options?.['deprecated'] === true && { deprecated: true }) };
}

function fieldSchema(field: Field, refTo: RefFactory): Schema {
  const value = valueSchema(field, refTo);
  if (field.repeated) return { type: 'array', items: value };
  return field.keyType === undefined ? value : { type: 'object', additionalProperties: value };
}

function valueSchema({ type, resolvedType }: Field, refTo: RefFactory): Schema {
  if (resolvedType === null) return scalarSchema(type);
  return (
    wellKnownSchema(resolvedType) ??
    (isMessage(resolvedType) ? refTo(resolvedType) : { type: 'string', enum: Object.keys(resolvedType.values) })
  );
}

function scalarSchema(type: string): Schema {
  if (type === 'bool') return { type: 'boolean' };
  if (type === 'string') return { type };
  if (type === 'bytes') return { type: 'string', contentEncoding: 'base64' };
  if (type === 'float' || type === 'double') {
    const special = { type: 'string', enum: ['NaN', 'Infinity', '-Infinity', '-0'] };
    return { anyOf: [{ type: 'number', format: type }, special] };
  }
  const isUnsigned = /^(uint|fixed)/.test(type);
  if (type.endsWith('64'))
    return { type: 'string', format: isUnsigned ? 'uint64' : 'int64', pattern: isUnsigned ? '^\\d+$' : '^-?\\d+$' };
  return { type: 'integer', minimum: isUnsigned ? 0 : -(2 ** 31), maximum: 2 ** (isUnsigned ? 32 : 31) - 1 };
}
