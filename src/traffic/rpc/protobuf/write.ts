/**
 * Encodes values as Protobuf messages. Each value is first validated against its message type, and the application's
 * own values are coerced where that is safe.
 */
import { NotEncodableError, pathTo } from '../../../base/codec/encode-error.ts';
import { QuorateError } from '../../../base/core/errors.ts';
import { reasonOf } from '../../../base/core/reason.ts';
import { warnOnce } from '../../../base/core/report.ts';
import { toJsonText } from '../json.ts';
import {
  convertKey,
  convertScalar,
  fieldOf,
  isBlank,
  isEmptyCollection,
  isOverridden,
  isMessageLike,
} from './convert.ts';
import { anyFromJson, fieldsFromJson, isNewEnumValue, scalarFromJson } from './json/from-json.ts';
import { layoutOf, type FieldInfo } from './layout.ts';
import { FieldTypeError, refuse } from './field-type-error.ts';
import { holdsData, isObject, isPlainValue } from './plain-values.ts';
import { setOwn, UNKNOWN_FIELDS, type MessageValues } from './read.ts';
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
    const bytes = normalizer.encode(type, needsNoValue ? (value ?? {}) : value, source);
    if (normalizer.converted === undefined) return bytes;
    const { path, problem } = normalizer.converted;
    const describe = () => `a value was converted to fit the message ${type.name}: ${path || 'the value'} ${problem}`;
    warnOnce(type.fullName + problem, 'not-encodable', describe);
    return bytes;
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
  /** The first value that had to be converted. */
  converted: { readonly path: string; readonly problem: string } | undefined;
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

  /**
   * Records that a value needs type coercion, for a later warning. Throws instead if coercion is impossible, or if the
   * value did not come from this program.
   */
  #recordConversion(problem: string, source: ValueOrigin, isPossible = true): void {
    if (source !== 'program' || !isPossible) refuse(problem);
    this.converted ??= { path: this.path, problem };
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
    if (!isObject(value)) this.#recordConversion('must be a plain object', source, isMessageLike(type, value));
    const input = isObject(value) || !isEmptyCollection(value) ? (value as MessageValues) : {};
    if (wellKnownType === 'Any' && '@type' in input) return this.#normalizeAny(type, input, source);
    const isInstance = input['$type'] === type; // a protobufjs instance inherits defaults for its unset fields
    const fields = isInstance ? { ...input } : input;
    for (const name in fields)
      if (!layout.names.has(name) && holdsData(fields, name)) this.#checkExtraKey(type, fields, name, source);
    const message = this.#normalizeFields(fieldInfos, fields, source);
    const unknown = isInstance ? input['$unknowns'] : input[UNKNOWN_FIELDS];
    if (unknown !== undefined) message['$unknowns'] = unknown;
    else if (wellKnownType === 'Value' && Object.values(message).every((kind) => kind === undefined))
      this.#warnUnsetValue(source);
    return message;
  }

  /** Warns about an unset `Value`, because the application may have meant to send the JSON value `null` or `{}`. */
  #warnUnsetValue(source: ValueOrigin): void {
    if (source === 'program')
      this.#recordConversion('is sent as not set; write { nullValue: 0 } or { structValue: {} }', source);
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
   * Warns about a key that is not a field, which is common for database rows. Throws if that would leave a well-known
   * type empty.
   */
  #checkExtraKey(type: MessageType, fields: MessageValues, name: string, source: ValueOrigin): void {
    const { wellKnownType, slots: fieldInfos } = layoutOf(type);
    const missing = fieldInfos.filter((info) => fields[info.name] === undefined);
    const intended = missing.find((info) => normalizeName(info.name) === normalizeName(name));
    const problem = `is not a field of ${type.name}`;
    const isEmpty = wellKnownType === 'Any' ? missing[0] === fieldInfos[0] : missing.length === fieldInfos.length;
    this.#pathKeys.push(name);
    if (wellKnownType !== undefined && wellKnownType !== 'Value' && isEmpty && !name.startsWith('$'))
      refuse(`${problem}; write { ${Object.keys(type.fields).join(', ')} }`);
    if (intended !== undefined) this.#recordConversion(`${problem}; write ${intended.name}`, source);
    const describe = () => `${this.path} ${problem}, so it is not sent; add it to the .proto file, or leave it out`;
    warnOnce(type.fullName, 'not-encodable', describe);
    this.#pathKeys.pop();
  }

  #normalizeFields(fieldInfos: readonly FieldInfo[], fields: MessageValues, source: ValueOrigin): MessageValues {
    const message: MessageValues = {};
    let oneofFieldCount = 0;
    for (const info of fieldInfos) {
      const value = fieldOf(fields, info.name);
      if (value === undefined && !info.required && !info.repeated) continue;
      this.#pathKeys.push(info.name);
      if (info.repeated) message[info.name] = this.#normalizeList(info, value, source);
      else if (info.key !== undefined) message[info.name] = this.#normalizeMap(info, value, source);
      else
        message[info.name] = this.#normalizeSingular(info, value, fields, source) ?? this.#valueIfUnset(info, source);
      this.#pathKeys.pop();
      if (info.oneofSiblings.length > 0 && oneofFieldCount++ > 0) this.#checkOneof(info, message);
    }
    return message;
  }

  #checkOneof({ name, oneofSiblings }: FieldInfo, message: MessageValues): void {
    const sibling = oneofSiblings.find((other) => Object.hasOwn(message, other) && message[other] !== undefined);
    if (sibling === undefined || message[name] === undefined) return;
    this.#pathKeys.push(sibling);
    refuse(`is in the same oneof as ${name}; set only one of them`);
  }

  #normalizeSingular(info: FieldInfo, value: unknown, fields: MessageValues, source: ValueOrigin): unknown {
    const { field, scalar } = info;
    if (value === undefined) return undefined;
    if (value || source === 'json') return this.#normalizeValue(info, value, source);
    if (value === null && scalar === undefined && layoutOf(info.message!).wellKnownType === 'Value')
      this.#warnUnsetValue(source);
    if (value === null && (scalar === undefined || field.partOf !== null)) return undefined;
    if (isBlank(info, value)) this.#recordConversion(scalar?.problem(value) ?? 'must be a plain object', source);
    else if (isOverridden(info, fields))
      this.#recordConversion('is in the same oneof as a later field; set only one of them', source);
    else return this.#normalizeValue(info, value, source);
    return undefined;
  }

  #valueIfUnset({ required, scalar, field }: FieldInfo, source: ValueOrigin): unknown {
    if (!required) return undefined;
    this.#recordConversion('is required', source, scalar !== undefined);
    return field.typeDefault;
  }

  #normalizeList(info: FieldInfo, value: unknown, source: ValueOrigin): unknown[] {
    const list: unknown[] = [];
    if (!Array.isArray(value)) {
      if (value !== undefined) this.#recordConversion('must be an array', source, !value);
      return list;
    }
    for (let i = 0; i < value.length; i++) {
      this.#pathKeys.push(i);
      const item = this.#normalizeValue(info, value[i], source);
      if (item !== undefined) list.push(item);
      this.#pathKeys.pop();
    }
    return list;
  }

  #normalizeMap(info: FieldInfo, value: unknown, source: ValueOrigin): MessageValues {
    if (!isObject(value))
      this.#recordConversion(
        'must be a plain object',
        source,
        !value || Array.isArray(value) || isEmptyCollection(value),
      );
    const map: MessageValues = {};
    for (const [rawKey, content] of Object.entries(value ?? {})) {
      const key = this.#normalizeKey(info, rawKey, source);
      this.#pathKeys.push(key);
      const item = this.#normalizeValue(info, content, source);
      if (item !== undefined) setOwn(map, key, item);
      this.#pathKeys.pop();
    }
    return map;
  }

  #normalizeKey({ key: scalar, field, roundsKeys }: FieldInfo, rawKey: string, source: ValueOrigin): string {
    let key = rawKey;
    if (!isKey(scalar!, key)) {
      key = convertKey(field.keyType!, key);
      this.#recordConversion(`has a key that is not of type ${field.keyType}`, source, isKey(scalar!, key));
    }
    if (roundsKeys && !Number.isSafeInteger(Number(key)))
      refuse('needs the package long, which protobufjs has not found; install it');
    return key;
  }

  /**
   * Validates and normalises a single value. Returns `undefined` for an unknown enum value in JSON, which is skipped.
   */
  #normalizeValue({ message, scalar, field }: FieldInfo, value: unknown, source: ValueOrigin): unknown {
    if (scalar === undefined) return this.#normalizeMessage(message!, value, source);
    const normalized = scalar.fit(source === 'json' ? scalarFromJson(field, value) : value);
    if (normalized !== undefined || (source === 'json' && isNewEnumValue(field, value))) return normalized;
    this.#recordConversion(scalar.problem(value), source, field.resolvedType === null);
    const converted = convertScalar(field.type, value);
    return scalar.fit(converted) ?? refuse(scalar.problem(converted));
  }
}

/** Normalises a name, so that `user_id` and `userId` compare equal. */
function normalizeName(name: string): string {
  return name.replaceAll('_', '').toLowerCase();
}

function jsonOf(value: unknown): unknown {
  try {
    return JSON.parse(toJsonText(value));
  } catch (error) {
    return refuse(`must be a JSON value: ${reasonOf(error)}`);
  }
}
