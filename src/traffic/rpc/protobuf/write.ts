/**
 * Encodes values as Protobuf messages. Each value is first validated against its message type, and the application's
 * own values are converted where that is exact.
 */
import { NotEncodableError, pathTo } from '../../../core/codec/encode-error.ts';
import { LONE_SURROGATE } from '../../../core/codec/utf8.ts';
import { QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { toJsonText } from '../json.ts';
import { convertScalar } from './convert.ts';
import { FieldTypeError, refuse } from './field-type-error.ts';
import { anyFromJson, fieldsFromJson, isNewEnumValue, scalarFromJson } from './json/from-json.ts';
import { layoutOf, looseNameOf, type FieldInfo } from './layout.ts';
import { holdsData, isMarker, isObject, isPlainValue } from './plain-values.ts';
import { setOwn, unknownFieldsOf, type MessageValues } from './read.ts';
import { isMessage, type MessageType } from './reflected.ts';
import { isKey } from './scalars.ts';
import { MAX_DEPTH } from './wire-reader.ts';

/**
 * Where a value comes from. Values from this `program` are converted to their fields' types, values from a `peer` must
 * match exactly, and `json` is ProtoJSON.
 */
type ValueOrigin = 'program' | 'peer' | 'json';

/** Validates a message, and encodes it with `protobufjs`. @throws QuorateError with code `not-encodable` */
export function writeMessage(type: MessageType, value: unknown, source: ValueOrigin): Uint8Array {
  const normalizer = new MessageNormalizer();
  try {
    const needsNoValue = type.fieldsArray.length === 0 && source !== 'json';
    return normalizer.encode(type, needsNoValue ? (value ?? {}) : value, source);
  } catch (cause) {
    if (cause instanceof FieldTypeError) throw new NotEncodableError(normalizer.path, cause.message);
    const message = `the value does not match its Protobuf type: ${reasonOf(cause)}`;
    throw new QuorateError('not-encodable', message, { cause });
  }
}

/**
 * Validates a message and copies it into the exact form that the `protobufjs` encoder needs, since that encoder
 * validates nothing.
 */
class MessageNormalizer {
  readonly #pathKeys: (string | number)[] = [];
  #depth = 0;

  /** The path of the current value. After a {@link FieldTypeError}, it is the path of the invalid value. */
  get path(): string {
    return this.#pathKeys.reduce<string>(pathTo, '');
  }

  encode(type: MessageType, value: unknown, source: ValueOrigin): Uint8Array {
    const message = this.#normalizeMessage(type, value, source);
    return type.encode(message).finish();
  }

  #normalizeMessage(type: MessageType, value: unknown, source: ValueOrigin): MessageValues {
    const layout = layoutOf(type);
    const { wellKnownType, slots: fieldInfos } = layout;
    if (source === 'json') return this.#normalizeJson(type, value);
    if (wellKnownType !== undefined && isPlainValue(type, value)) {
      const isOnlyField = wellKnownType === 'Wrapper' || (wellKnownType === 'FieldMask' && Array.isArray(value));
      return isOnlyField
        ? this.#normalizeFields(fieldInfos, { [fieldInfos[0]!.name]: value }, source)
        : this.#normalizeJson(type, jsonOf(value));
    }
    if (!isObject(value)) refuse('must be a plain object');
    if (wellKnownType === 'Any' && '@type' in value) return this.#normalizeAny(type, value, source);
    const isInstance = value['$type'] === type; // a protobufjs instance inherits defaults for its unset fields
    const fields = isInstance ? { ...value } : value;
    for (const name in fields)
      if (!layout.names.has(name) && holdsData(fields, name)) this.#checkExtraKey(type, fields, name);
    const message = this.#normalizeFields(fieldInfos, fields, source);
    const unknown = isInstance ? value['$unknowns'] : unknownFieldsOf(type, value);
    if (unknown !== undefined) message['$unknowns'] = unknown;
    else if (wellKnownType === 'Value' && Object.values(message).every((kind) => kind === undefined))
      refuse('must be a JSON value, or have one of its fields set');
    return message;
  }

  #normalizeJson(type: MessageType, json: unknown): MessageValues {
    if (this.#depth++ > MAX_DEPTH) throw new RangeError(`it is nested more than ${MAX_DEPTH} levels deep`);
    const layout = layoutOf(type);
    const message =
      layout.wellKnownType === 'Any'
        ? anyFromJson(type, json, (packed, content) => this.encode(packed, content, 'json'))
        : this.#normalizeFields(layout.slots, fieldsFromJson(layout, json), 'json');
    this.#depth--;
    return message;
  }

  #normalizeAny(any: MessageType, { '@type': typeUrl, ...fields }: MessageValues, source: ValueOrigin): MessageValues {
    const type = any.lookup(String(typeUrl).replace(/.*\//, ''));
    if (!isMessage(type)) refuse('has a @type that is not in the .proto file');
    const url = String(typeUrl).replace(/^\./, '');
    return { [any.fieldsById[1]!.name]: url.includes('/') ? url : `/${url}`, value: this.encode(type, fields, source) };
  }

  /**
   * A key that is not a field is left out, as by any schema. It is refused if its value was meant to be sent: in a
   * well-known type, or if it is another spelling of a missing field.
   */
  #checkExtraKey(type: MessageType, fields: MessageValues, name: string): void {
    const { wellKnownType, byLooseName } = layoutOf(type);
    const intended = byLooseName.get(looseNameOf(name))?.name;
    const isMisspelled = intended !== undefined && fieldOf(fields, intended) === undefined;
    if (!isMisspelled && (wellKnownType === undefined || isMarker(type, fields, name))) return;
    const remedy = isMisspelled ? intended : `{ ${Object.keys(type.fields).join(', ')} }`;
    this.#pathKeys.push(name);
    refuse(`is not a field of ${type.name}; write ${remedy}`);
  }

  #normalizeFields(fieldInfos: readonly FieldInfo[], fields: MessageValues, source: ValueOrigin): MessageValues {
    const message: MessageValues = {};
    let oneofFieldCount = 0;
    for (const info of fieldInfos) {
      const value = fieldOf(fields, info.name);
      if (value === undefined && !info.required) continue;
      this.#pathKeys.push(info.name);
      const normalized = (message[info.name] = this.#normalizeField(info, value, source));
      if (normalized === undefined && info.required) refuse('is required');
      this.#pathKeys.pop();
      if (info.oneofSiblings.length > 0 && oneofFieldCount++ > 0) this.#checkOneof(info, message);
    }
    return message;
  }

  #normalizeField(info: FieldInfo, value: unknown, source: ValueOrigin): unknown {
    if (value === undefined || (value === null && isUnsetByNull(info, source))) return undefined;
    if (info.repeated) return this.#normalizeList(info, value, source);
    return info.key === undefined ? this.#normalizeValue(info, value, source) : this.#normalizeMap(info, value, source);
  }

  #checkOneof({ name, oneofSiblings }: FieldInfo, message: MessageValues): void {
    const sibling = oneofSiblings.find((other) => Object.hasOwn(message, other) && message[other] !== undefined);
    if (sibling === undefined || message[name] === undefined) return;
    this.#pathKeys.push(sibling);
    refuse(`is in the same oneof as ${name}; set only one of them`);
  }

  #normalizeList(info: FieldInfo, value: unknown, source: ValueOrigin): unknown[] {
    if (!Array.isArray(value)) refuse('must be an array');
    const list: unknown[] = [];
    for (let i = 0; i < value.length; i++) {
      this.#pathKeys.push(i);
      const item = this.#normalizeValue(info, value[i], source);
      if (item !== undefined) list.push(item);
      this.#pathKeys.pop();
    }
    return list;
  }

  #normalizeMap(info: FieldInfo, value: unknown, source: ValueOrigin): MessageValues {
    if (!isObject(value)) refuse('must be a plain object');
    const map: MessageValues = {};
    for (const [key, content] of Object.entries(value)) {
      if (content === undefined) continue;
      checkKey(info, key);
      this.#pathKeys.push(key);
      const item = this.#normalizeValue(info, content, source);
      if (item !== undefined) setOwn(map, key, item);
      this.#pathKeys.pop();
    }
    return map;
  }

  /**
   * Validates and normalises a single value. Returns `undefined` for an unknown enum value in JSON, which is skipped.
   */
  #normalizeValue({ message, scalar, field }: FieldInfo, value: unknown, source: ValueOrigin): unknown {
    if (scalar === undefined) return this.#normalizeMessage(message!, value, source);
    const normalized = scalar.fit(source === 'json' ? scalarFromJson(field, value) : value);
    if (normalized !== undefined || (source === 'json' && isNewEnumValue(field, value))) return normalized;
    const converted =
      source === 'program' && field.resolvedType === null ? convertScalar(field.type, value) : undefined;
    return scalar.fit(converted) ?? refuse(scalar.problem(converted ?? value));
  }
}

/** Reads a field, ignoring methods inherited from `Object.prototype`, such as `toString`. */
function fieldOf(message: MessageValues, name: string): unknown {
  const value = message[name];
  return typeof value === 'function' && name in {} && !Object.hasOwn(message, name) ? undefined : value;
}

/** Whether `null` means "not set" for a field. In a `google.protobuf.Value`, it is a value. */
function isUnsetByNull({ repeated, key, message, field }: FieldInfo, source: ValueOrigin): boolean {
  if (source === 'json') return false; // `fieldsFromJson` has removed each `null` that is no value
  if (repeated || key !== undefined) return source === 'program';
  if (message !== undefined) return layoutOf(message).wellKnownType !== 'Value';
  return source === 'program' || field.partOf !== null;
}

function checkKey({ key: scalar, field, roundsKeys }: FieldInfo, key: string): void {
  if (!isKey(scalar!, key))
    refuse(`has a key that ${field.keyType === 'string' ? LONE_SURROGATE : `is not of type ${field.keyType}`}`);
  if (roundsKeys && !Number.isSafeInteger(Number(key)))
    refuse('needs the package long, which protobufjs has not found; install it');
}

function jsonOf(value: unknown): unknown {
  try {
    return JSON.parse(toJsonText(value));
  } catch (error) {
    return refuse(`must be a JSON value: ${reasonOf(error)}`);
  }
}
