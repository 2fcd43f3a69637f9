/**
 * Strips the fields that are not in the output schema from a handler's result, for services with `exact: true`. A
 * Standard Schema does not list its fields, so they are found by watching which fields it reads, and by parsing again
 * with fields removed. Frozen for compatibility: `parseOutput: 'server'` replaces it.
 */
import { isBytes } from '../../base/core/bytes.ts';
import { isDate } from '../../base/core/date.ts';
import { isMap, isSet } from '../../base/core/realms.ts';
import { describeIssues, type SchemaResult } from '../../base/core/standard-schema.ts';
import { andThen, isUnchecked, NO_OUTPUT, validate, type AnySchema } from './contract.ts';
import { typeOf } from '../../base/core/json-loss.ts';

type Fields = Record<string, unknown>;

/**
 * The copies made by `recordReads` of objects whose keys the schema enumerated, for example with a spread. That reads
 * every field, so a read does not prove that the schema needs the field.
 */
const enumeratedObjects = /* @__PURE__ */ new WeakSet<object>();

/** The maximum number of fields to test by removing them and parsing the whole output again. */
const MAX_TRIALS = 500;

const UNKNOWN_FIELDS_MESSAGE =
  'cannot tell which fields the output schema needs; convert the value in the handler, not in the schema';

/**
 * Validates a handler's output, and returns it without the fields that are outside the schema. May return a promise.
 *
 * @param onUnparsed - called if the result holds the handler's original values, without the schema's transforms
 * @throws TypeError, which callers see as `internal`: the issues may quote private data
 */
export function exactOutput(schema: AnySchema, output: unknown, onUnparsed?: () => void): unknown {
  if (isUnchecked(schema)) return schema === NO_OUTPUT ? undefined : output;
  return andThen(validate(schema, output), (result) => {
    const parsed = valueOf(result);
    return isEqual(parsed, output)
      ? parsed
      : strip(schema, output, parsed).then((sent) => {
          if (!isEqual(sent, parsed)) onUnparsed?.();
          return sent;
        });
  });
}

/** Returns the parsed output. @throws TypeError */
export function valueOf(result: SchemaResult<unknown>): unknown {
  if (result.issues === undefined) return result.value;
  throw new TypeError(`the handler's output does not match its schema: ${describeIssues(result.issues)}`);
}

/**
 * Removes the fields that the schema does not use. The client parses what it receives, so `parsed` can be sent only if
 * parsing it again changes nothing. Otherwise the schema transforms, and the client needs the original fields. A
 * Standard Schema does not list its fields, so we record which ones it reads.
 */
async function strip(schema: AnySchema, output: unknown, parsed: unknown): Promise<unknown> {
  if (isPlainData(parsed) && (await parsesTo(schema, parsed, parsed))) return parsed;
  // `read` is a copy of the output that gains each field as the schema reads it through `proxy`.
  const { proxy, read } = recordReads(output);
  // Read the whole parse result, so that values that the schema passes through unread, as `z.unknown()` does, are
  // recorded too.
  readAll(valueOf(await validate(schema, proxy)));
  const reduced = withKeysOf(parsed, read); // some libraries copy all fields, and then delete the unknown ones
  return withoutUnneededFields(schema, (await parsesTo(schema, reduced, parsed)) ? reduced : read, parsed);
}

/**
 * Removes fields one at a time if the parse result stays the same. This is needed because a schema that copies an
 * object reads all its fields.
 */
async function withoutUnneededFields(schema: AnySchema, read: unknown, parsed: unknown): Promise<unknown> {
  const candidates = new Set<string>();
  filterCandidates(parsed, read, (field) => {
    if (candidates.add(field).size > MAX_TRIALS) throw new TypeError(UNKNOWN_FIELDS_MESSAGE);
    return true;
  });
  if (candidates.size > 0 && !(await parsesTo(schema, read, parsed))) throw new TypeError(UNKNOWN_FIELDS_MESSAGE);
  const dropped = new Set<string>();
  let minimal = read;
  for (const field of candidates) {
    dropped.add(field);
    const reduced = filterCandidates(parsed, read, (current) => !dropped.has(current));
    if (await parsesTo(schema, reduced, parsed)) minimal = reduced;
    else dropped.delete(field);
  }
  return minimal;
}

/**
 * Deep-copies `value`, and asks `keep` about each possibly unneeded field: a field that was read by enumeration, and is
 * missing from the parse result `model`. `keep` gets an id for the field. Array items of the same shape share ids, so a
 * longer array needs no extra parses.
 */
function filterCandidates(model: unknown, value: unknown, keep: (field: string) => boolean, path = ''): unknown {
  const parsed = (isMap(model) ? Object.fromEntries(model) : isContainer(model) ? model : {}) as Fields;
  if (Array.isArray(value)) return value.map((item, i) => filterCandidates(parsed[i], item, keep, path));
  if (!hasFields(value)) return value;
  const shape = Object.keys(parsed)
    .filter((key) => parsed[key] !== undefined && parsed[key] !== null)
    .join();
  const fields = Object.entries(value).flatMap(([key, field]) => {
    const isCandidate = enumeratedObjects.has(value) && field !== undefined && parsed[key] === undefined;
    if (isCandidate && !keep(JSON.stringify([path, key, shape]))) return [];
    const inner = key in parsed ? parsed[key] : Object.values(parsed).find((renamed) => isEqual(renamed, field));
    const isRecordEntry = enumeratedObjects.has(value) && !isCandidate;
    return [[key, filterCandidates(inner, field, keep, `${path}/${isRecordEntry ? '*' : key}`)] as const];
  });
  return Object.fromEntries(fields);
}

async function parsesTo(schema: AnySchema, value: unknown, expected: unknown): Promise<boolean> {
  try {
    const result = await validate(schema, value);
    return result.issues === undefined && isEqual(result.value, expected);
  } catch {
    return false; // a transforming schema may throw when given its own output
  }
}

/** Returns a proxy for a value, and a copy that gains each field when it is read through the proxy. */
function recordReads(value: unknown): { readonly proxy: unknown; readonly read: unknown } {
  if (Array.isArray(value)) {
    const items = value.map(recordReads);
    return { proxy: items.map(({ proxy }) => proxy), read: items.map(({ read }) => read) };
  }
  if (!hasFields(value)) return { proxy: value, read: value };
  const read: Fields = {};
  const proxies = new Map<string, unknown>();
  const get = (_: object, key: string | symbol): unknown => {
    const field: unknown = Reflect.get(value, key);
    if (typeof key === 'symbol' || key === '__proto__' || typeof field === 'function' || !(key in value)) return field;
    if (!proxies.has(key)) {
      const inner = recordReads(field);
      proxies.set(key, inner.proxy);
      read[key] = inner.read;
    }
    return proxies.get(key);
  };
  const ownKeys = (target: object): (string | symbol)[] => {
    enumeratedObjects.add(read);
    return Reflect.ownKeys(target);
  };
  // The target is a copy, because a proxy cannot replace the fields of a frozen object.
  return {
    proxy: new Proxy(
      { ...value },
      { get, ownKeys, has: (_, key) => key in value, getPrototypeOf: () => Reflect.getPrototypeOf(value) },
    ),
    read,
  };
}

function readAll(value: unknown): void {
  const visited = new Set([value]);
  for (const current of visited)
    if (isContainer(current)) for (const inner of Object.values(contentsOf(current))) visited.add(inner);
}

/** Deep-copies `value`, keeping only the keys that `model` has too. */
function withKeysOf(model: unknown, value: unknown): unknown {
  if (Array.isArray(model) && Array.isArray(value))
    return value.slice(0, model.length).map((item, i) => withKeysOf(model[i], item));
  if (!hasFields(model) || !hasFields(value)) return value;
  const keys = Object.keys(value).filter((key) => key in model);
  const reduced = Object.fromEntries(keys.map((key) => [key, withKeysOf(model[key], value[key])]));
  if (enumeratedObjects.has(value)) enumeratedObjects.add(reduced);
  return reduced;
}

/**
 * Deep equality for plain data and dates. Class instances are compared by identity, since they may have private state.
 */
export function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (isDate(a) && isDate(b)) return Number(a) === Number(b);
  if (!isArrayOrPlainObject(a) || !isArrayOrPlainObject(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => key in b && isEqual(a[key], b[key]));
}

function isPlainData(value: unknown): boolean {
  if (isArrayOrPlainObject(value)) return Object.values(value).every(isPlainData);
  return !isContainer(value) && typeof value !== 'bigint' && typeof value !== 'function';
}

/** Whether a value is an array or a plain object. */
function isArrayOrPlainObject(value: unknown): value is Fields {
  if (!isContainer(value)) return false;
  const prototype = Reflect.getPrototypeOf(value);
  return Array.isArray(value) || prototype === null || Reflect.getPrototypeOf(prototype) === null;
}

/**
 * Whether a value is sent as an object with fields. This includes ORM entities, but not objects that are sent as
 * strings, such as decimals.
 */
function hasFields(value: unknown): value is Fields {
  if (typeOf(value) !== 'Object') return false;
  const { toJSON } = value as Fields;
  return typeof toJSON !== 'function' || typeof toJSON.call(value) === 'object';
}

function isContainer(value: unknown): value is object {
  return typeof value === 'object' && value !== null && !isBytes(value);
}

function contentsOf(value: object): object {
  return isMap(value) || isSet(value) ? [...value] : value;
}
