/**
 * Stores the errors that saga steps throw, so that a replay can throw an equivalent error and the saga function takes
 * the same path. Size is limited, and fields that may hold credentials are left out, unless the saga lists the error's
 * class in its `errors` option.
 */
import { isDate } from '../../../base/core/date.ts';
import {
  ClosedError,
  errorClassOf,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from '../../../base/core/errors.ts';
import { isPlain } from '../../../base/core/is-plain.ts';
import { isError } from '../../../base/core/reason.ts';
import { FinalError } from '../../../base/waiting/retry-decision.ts';
import { RequestError } from '../../../io/requests/request.ts';
import { storedValue, stringifyValue, valueOf, type StoredValue } from '../stored-value.ts';
import { TransactionAbortedError } from './errors.ts';
import { errorKeys, type AnySaga } from './saga.ts';

/**
 * The stored form of a value that a step threw. The inherited `bigints` and `dates` list where `data` holds values of
 * those types.
 */
export interface SerializedStepError extends Omit<StoredValue, 'value'> {
  /** The names of the error's class and its superclasses, excluding `Error`. Absent if the value is not an `Error`. */
  readonly classes?: readonly string[];
  /**
   * The error's nearest class in the `errors` option, or `null` if none matches. Absent if the saga had no such option.
   */
  readonly listed?: ErrorClassId | null;
  readonly isQuorate?: boolean;
  /** The error's fields, or the thrown value if it is not an `Error`. */
  readonly data?: unknown;
  readonly cause?: SerializedStepError;
  readonly errors?: readonly SerializedStepError[];
  /** Whether some fields were omitted or truncated. */
  readonly isPartial?: boolean;
  /**
   * Marks an error as complete even though `isPartial` is set. Compatibility: in that case `isPartial` is meant only
   * for older releases, which read bigints and dates as strings.
   */
  readonly isWhole?: boolean;
}

/** Identifies a class in the option `errors`: by its key, or by its position and name in an array. */
type ErrorClassId = { readonly key: string } | { readonly index: number; readonly name: string };

/**
 * Limits on a stored error: nesting depth of causes and data, fields per object, characters per string, and total
 * characters.
 */
const [MAX_DEPTH, MAX_FIELDS, MAX_TEXT_LENGTH, MAX_LENGTH] = [4, 50, 10_000, 100_000];

/** The maximum number of error classes cached per saga. */
const MAX_CLASSES = 1000;

/** Fields that may hold credentials. Clients also put their whole requests into errors. */
const SENSITIVE_FIELD =
  /^(_.*|config|options|request|req)$|auth(?!or(?!i[sz]))|cookie|header|password|secret|token|api.?key/i;

/**
 * Exceptions to `SENSITIVE_FIELD`: string or number fields that are only descriptive, such as `tokenType` and `_tag`.
 */
const DESCRIPTIVE_FIELD = /^_(id|code|_typename)$|(^|_)(tag|type|kind|status|reason|scheme|method|count|at)$/;

/** Exceptions to `SENSITIVE_FIELD`: fields in which a number is a quantity, not a secret. */
const QUANTITY_FIELD = /tokens|(^|_)(attempts|length|limit|left|remaining|in|ms|seconds)$/;

const codecs = new WeakMap<AnySaga, StepErrorCodec>();

/** Serializes the errors of a saga's steps, and restores them with their classes. */
export class StepErrorCodec {
  readonly #prototypes = new Map<string, object>();
  /** The prototypes of the option `errors`, in its order. */
  readonly #declaredClasses: readonly { readonly prototype: object; readonly id: ErrorClassId }[];

  /**
   * Returns the saga's codec. It knows built-in classes, this package's classes, the `errors` option, and classes that
   * steps threw in this process.
   */
  static of(definition: AnySaga): StepErrorCodec {
    return codecs.getOrInsertComputed(definition, () => new StepErrorCodec(definition));
  }

  private constructor({ options }: AnySaga) {
    const platform = [Error, TypeError, RangeError, SyntaxError, ReferenceError, AggregateError, DOMException];
    const core = [QuorateError, ClosedError, InvalidOptionError, MalformedError, OverloadedError, TimeoutError];
    for (const { prototype } of [...platform, ...core, RequestError, FinalError, TransactionAbortedError])
      this.#register(prototype);
    const { errors = [] } = options;
    const keys = errorKeys.get(errors);
    this.#declaredClasses = errors.map(({ name, prototype }, index) => ({
      prototype: prototype as object,
      id: keys === undefined ? { index, name } : { key: keys[index]! },
    }));
    for (const { prototype } of this.#declaredClasses) this.#register(prototype);
  }

  #register(prototype: object): string[] {
    const classes = prototypeChainOf(prototype).map(({ constructor }) => String(constructor.name));
    const key = classes.join();
    if (this.#prototypes.has(key) || this.#prototypes.size < MAX_CLASSES) this.#prototypes.set(key, prototype);
    return classes;
  }

  #nearestDeclared(prototype: object): ErrorClassId | null {
    const declaredClass = prototypeChainOf(prototype).flatMap((ancestor) =>
      this.#declaredClasses.filter((entry) => errorClassOf(entry.prototype) === errorClassOf(ancestor)),
    );
    return declaredClass[0]?.id ?? null;
  }

  /** Finds a stored class in the option `errors`. If a name is minified, the class's position in the array decides. */
  #findDeclared(stored: ErrorClassId): object | undefined {
    const wanted = 'key' in stored ? stored.key : stored.name;
    const byName = this.#declaredClasses.find(({ id }) => ('key' in id ? id.key : id.name) === wanted)?.prototype;
    const byIndex = 'key' in stored ? undefined : this.#declaredClasses[stored.index]?.prototype;
    if (byIndex === undefined) return byName;
    const { name } = byIndex.constructor;
    if (name === wanted || isMinified(wanted)) return byIndex;
    return byName ?? (isMinified(name) ? byIndex : undefined);
  }

  /** The nearest known class of a stored error. The option `errors` overrules names, which a build may have changed. */
  #prototypeOf(classes: readonly string[], declaredClass: SerializedStepError['listed']): object {
    const base = declaredClass ? this.#findDeclared(declaredClass) : undefined;
    for (const [index, name] of classes.entries()) {
      const byName =
        this.#prototypes.get(classes.slice(index).join()) ??
        (declaredClass ? undefined : this.#findDeclared({ key: name }));
      if (byName === undefined || (base && !prototypeChainOf(byName).map(errorClassOf).includes(errorClassOf(base))))
        continue;
      const isTrusted = declaredClass === undefined || !isMinified(name);
      if (isTrusted || this.#nearestDeclared(byName) === this.#nearestDeclared(base ?? Error.prototype)) return byName;
    }
    return base ?? Error.prototype;
  }

  store(error: unknown): SerializedStepError {
    const thrown = this.#serialize(error, MAX_DEPTH);
    const text = JSON.stringify(thrown);
    const stored =
      text.length <= MAX_LENGTH
        ? (JSON.parse(text) as SerializedStepError)
        : this.#serialize(error, 0, { isTooLarge: true });
    if (!isCompleteCopy(this.restore(stored), error)) return { ...stored, isPartial: true };
    return hasBigintsOrDates(stored) ? { ...stored, isPartial: true, isWhole: true } : stored;
  }

  /** Serializes an error whose class is in the option `errors`. */
  storeIfListed(error: unknown): SerializedStepError | undefined {
    return this.isListed(error) ? this.store(error) : undefined;
  }

  isListed(error: unknown): boolean {
    return isError(error) && this.#nearestDeclared(Object.getPrototypeOf(error) as object) !== null;
  }

  #serialize(error: unknown, depth: number, { isTooLarge = false } = {}): SerializedStepError {
    if (!isError(error)) return storedData(toPlainData(error, Math.max(depth, 1)), { keepsDates: false });
    const { name, message, cause, errors, details } = error as AggregateError & { readonly details?: unknown };
    const prototype = Object.getPrototypeOf(error) as object;
    const declaredClass = this.#nearestDeclared(prototype);
    const fields = {
      ...fieldsOf(error, errorKeysOf(error), depth),
      name,
      message: toPlainData(message, 0),
      ...(depth > 0 && isJson(details) && { details }),
      ...(declaredClass !== null && !isTooLarge && storableFieldsOf(error)),
    };
    const hasErrors = depth > 0 && Array.isArray(errors) && errors.every(isError);
    return {
      classes: this.#register(prototype),
      ...(isQuorateError(error) && { isQuorate: true }),
      ...(this.#declaredClasses.length > 0 && { listed: declaredClass }),
      ...storedData(fields, { keepsDates: declaredClass !== null }),
      ...(depth > 0 && cause !== undefined && { cause: this.#serialize(cause, depth - 1) }),
      ...(hasErrors && { errors: errors.slice(0, MAX_FIELDS).map((inner) => this.#serialize(inner, 0)) }),
    };
  }

  /** Rebuilds the error as an instance of the nearest known class. */
  restore(thrown: SerializedStepError): unknown {
    const { classes, listed: declaredClass, isQuorate, cause, errors } = thrown;
    const data = valueOf({ ...thrown, value: thrown.data });
    if (classes === undefined) return data;
    const error = isQuorate === true ? new QuorateError('failed', '') : new Error();
    Object.setPrototypeOf(error, this.#prototypeOf(classes, declaredClass));
    const fields = {
      ...(data as object),
      ...(cause && { cause: this.restore(cause) }),
      ...(errors && { errors: errors.map((inner) => this.restore(inner)) }),
    };
    for (const [key, value] of Object.entries(fields)) {
      const enumerable = !['name', 'message', 'cause'].includes(key);
      Object.defineProperty(error, key, { value, enumerable, writable: true, configurable: true });
    }
    return error;
  }

  /**
   * Explains why the restored error may send the saga function down a different path than the original, and how to fix
   * that.
   */
  replayProblemOf(thrown: SerializedStepError): string | undefined {
    const missing = this.#findUnknownClass(thrown);
    const differs = 'and the function now takes a different path';
    if (missing !== undefined)
      return `a step failed with a ${missing} in another process, ${differs}; add that class to the option errors of the saga`;
    if (thrown.isPartial !== true || thrown.isWhole === true) return undefined;
    return `the error of a step was stored without some fields, ${differs}; let it decide by the class, message, code or details`;
  }

  /** A class of the error or its causes that this process does not know. */
  #findUnknownClass({ classes, listed: declaredClass, cause }: SerializedStepError): string | undefined {
    if (classes !== undefined && prototypeChainOf(this.#prototypeOf(classes, declaredClass)).length < classes.length)
      return classes[0];
    return cause && this.#findUnknownClass(cause);
  }
}

/**
 * Whether a class name looks minified. Compatibility: a class without a key is identified only by its name, and the
 * next build may give a minified name to another class.
 */
function isMinified(name: string): boolean {
  return name.length <= 3;
}

function hasBigintsOrDates({ bigints, dates, cause, errors = [] }: SerializedStepError): boolean {
  return (bigints ?? dates) !== undefined || errors.concat(cause ?? []).some(hasBigintsOrDates);
}

function storedData(data: unknown, { keepsDates }: { readonly keepsDates: boolean }): SerializedStepError {
  const { value, ...paths } = storedValue(data, keepsDates);
  return { data: value, ...paths };
}

/** The fields of an error that can be stored as they are. */
function storableFieldsOf(error: Error): Record<string, unknown> {
  const fields = ['message', ...errorKeysOf(error)].map((key) => [key, readProperty(error, key)] as const);
  return Object.fromEntries(fields.filter(([, value]) => isJson(value) && isData(value)));
}

/**
 * Whether a value consists only of primitives, dates, arrays and plain objects.
 *
 * @param value - must have passed {@link isJson}, which rules out cycles other than behind a `toJSON`
 */
function isData(value: unknown): boolean {
  if (typeof value !== 'object' || value === null || isDate(value)) return typeof value !== 'function';
  return (Array.isArray(value) || isPlain(value)) && !('toJSON' in value) && Object.values(value).every(isData);
}

/** The prototype chain from `prototype` up to, but excluding, `Error.prototype`. */
function prototypeChainOf(prototype: object | null): object[] {
  if (prototype === null || prototype === Error.prototype) return [];
  return [prototype, ...prototypeChainOf(Object.getPrototypeOf(prototype) as object | null)];
}

/** The fields of an error and the getters of its classes, without its cause and stack. */
function errorKeysOf(error: Error): string[] {
  const getters = prototypeChainOf(Object.getPrototypeOf(error) as object).flatMap((ancestor) =>
    Object.getOwnPropertyNames(ancestor).filter(
      (key) => Object.getOwnPropertyDescriptor(ancestor, key)!.get !== undefined,
    ),
  );
  return [...Object.keys(error), ...getters].filter((key) => key !== 'cause' && key !== 'stack');
}

/** Whether a copy, which has no cycles, has all the data of the original. */
function isCompleteCopy(copy: unknown, original: unknown): boolean {
  if (copy === original) return true;
  if (isDate(copy)) return isDate(original);
  if (typeof copy !== 'object' || copy === null || typeof original !== 'object' || original === null) return false;
  if (!isError(original) && !Array.isArray(original) && !isPlain(original)) return false;
  const keys = [...Object.getOwnPropertyNames(original), ...(isError(original) ? errorKeysOf(original) : [])];
  return keys.every((key) => {
    const stored = Object.hasOwn(copy, key) ? readProperty(copy, key) : undefined; // class getters could recurse forever
    return key === 'stack' || key === '__proto__' || isCompleteCopy(stored, readProperty(original, key));
  });
}

function isJson(value: unknown): boolean {
  try {
    return stringifyValue(value) !== '{}';
  } catch {
    return false;
  }
}

/** The part of a value that is plain data. */
function toPlainData(value: unknown, depth: number): unknown {
  if (typeof value === 'string') return value.slice(0, MAX_TEXT_LENGTH);
  if (['number', 'bigint', 'boolean'].includes(typeof value) || value === null) return value;
  if (depth === 0 || typeof value !== 'object') return undefined;
  if (Array.isArray(value)) return value.slice(0, MAX_FIELDS).map((item) => toPlainData(item, depth - 1) ?? null);
  if (value instanceof Response) return fieldsOf(value, ['ok', 'status', 'statusText'], 0);
  return isPlain(value) ? fieldsOf(value, Object.keys(value), depth - 1) : undefined;
}

function fieldsOf(value: object, keys: readonly string[], depth: number): Record<string, unknown> {
  const safeKeys = keys.filter((key) => !mayBeSecret(key, readProperty(value, key))).slice(0, MAX_FIELDS);
  return Object.fromEntries(safeKeys.map((key) => [key, toPlainData(readProperty(value, key), depth)]));
}

function readProperty(value: object, key: string): unknown {
  try {
    return Reflect.get(value, key);
  } catch {
    return undefined; // a getter that throws
  }
}

function mayBeSecret(key: string, value: unknown): boolean {
  if (!SENSITIVE_FIELD.test(key) || typeof value === 'boolean' || value === null) return false;
  if (typeof value === 'object') return true;
  const words = key.replace(/(?<=[a-z])(?=[A-Z])/g, '_').toLowerCase();
  return !DESCRIPTIVE_FIELD.test(words) && !(typeof value === 'number' && QUANTITY_FIELD.test(words));
}
