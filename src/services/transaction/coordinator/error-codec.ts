/**
 * Stores the errors that saga steps throw, so that a replay can throw an equivalent error and the saga function takes
 * the same path. Size is limited, and fields that may hold credentials are left out, unless the saga lists the error's
 * class in its `errors` option.
 */
import { isDate } from '../../../core/date.ts';
import {
  ClosedError,
  errorClassOf,
  InvalidOptionError,
  isQuorateError,
  MalformedError,
  OverloadedError,
  QuorateError,
  TimeoutError,
} from '../../../core/errors.ts';
import { isPlain } from '../../../core/is-plain.ts';
import { isError } from '../../../core/reason.ts';
import { FinalError } from '../../../core/waiting/retry-decision.ts';
import { RequestError } from '../../../host/requests/request.ts';
import { storedValue, stringifyValue, valueOf, type StoredValue } from '../stored-value.ts';
import { TransactionAbortedError } from './errors.ts';
import type { AnySaga } from './saga.ts';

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
  /** Previous release: without this mark, 1.1.0 lets the function skip recorded steps after the error. */
  readonly isPartial?: true;
}

/** Identifies a class in the option `errors`. Stored format: up to 1.1.0 the option could be an array, without keys. */
type ErrorClassId = { readonly key: string } | { readonly name: string };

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
  /** The prototypes of the option `errors`, by key. */
  readonly #declaredClasses: ReadonlyMap<string, object>;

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
    const declared = Object.entries(options.errors ?? {});
    this.#declaredClasses = new Map(declared.map(([key, { prototype }]) => [key, prototype as object]));
    for (const prototype of this.#declaredClasses.values()) this.#register(prototype);
  }

  #register(prototype: object): string[] {
    const classes = prototypeChainOf(prototype).map(({ constructor }) => String(constructor.name));
    const key = classes.join();
    if (this.#prototypes.has(key) || this.#prototypes.size < MAX_CLASSES) this.#prototypes.set(key, prototype);
    return classes;
  }

  /** The key of a class's nearest ancestor in the option `errors`. */
  #nearestDeclared(prototype: object): string | undefined {
    const declared = [...this.#declaredClasses];
    return prototypeChainOf(prototype).flatMap((ancestor) =>
      declared.filter(([, listed]) => errorClassOf(listed) === errorClassOf(ancestor)),
    )[0]?.[0];
  }

  /** The nearest known class of a stored error. The option `errors` overrules names, which a build may have changed. */
  #prototypeOf(classes: readonly string[], listed: SerializedStepError['listed']): object {
    const base = listed ? this.#declaredClasses.get('key' in listed ? listed.key : listed.name) : undefined;
    const baseKey = base && this.#nearestDeclared(base);
    for (const [index, name] of classes.entries()) {
      const byName = this.#prototypes.get(classes.slice(index).join());
      const key = byName && this.#nearestDeclared(byName);
      // A class that was listed after the error was stored counts only if its key is the stored name.
      const agrees = listed === undefined || key === baseKey || (base === undefined && classes.includes(key!));
      const found = (agrees ? byName : undefined) ?? (base ? undefined : this.#declaredClasses.get(name));
      if (found !== undefined) return found;
    }
    return base ?? Error.prototype;
  }

  store(error: unknown): SerializedStepError {
    const text = JSON.stringify(this.#serialize(error, MAX_DEPTH));
    const stored =
      text.length <= MAX_LENGTH
        ? (JSON.parse(text) as SerializedStepError)
        : this.#serialize(error, 0, { isTooLarge: true });
    return { ...stored, isPartial: true };
  }

  /** Serializes an error whose class is in the option `errors`. */
  storeIfListed(error: unknown): SerializedStepError | undefined {
    return this.isListed(error) ? this.store(error) : undefined;
  }

  isListed(error: unknown): boolean {
    return isError(error) && this.#nearestDeclared(Object.getPrototypeOf(error) as object) !== undefined;
  }

  #serialize(error: unknown, depth: number, { isTooLarge = false } = {}): SerializedStepError {
    if (!isError(error)) return storedData(toPlainData(error, Math.max(depth, 1)));
    const { name, message, cause, errors, details } = error as AggregateError & { readonly details?: unknown };
    const prototype = Object.getPrototypeOf(error) as object;
    const key = this.#nearestDeclared(prototype);
    const fields = {
      ...fieldsOf(error, errorKeysOf(error), depth),
      name,
      message: toPlainData(message, 0),
      ...(depth > 0 && isJson(details) && { details }),
      ...(key !== undefined && !isTooLarge && storableFieldsOf(error)),
    };
    const hasErrors = depth > 0 && Array.isArray(errors) && errors.every(isError);
    return {
      classes: this.#register(prototype),
      ...(isQuorateError(error) && { isQuorate: true }),
      ...(this.#declaredClasses.size > 0 && { listed: key === undefined ? null : { key } }),
      ...storedData(fields),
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
    // eslint-disable-next-line no-restricted-syntax -- a stored error gets its user's class back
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

  /** Explains how the restored error may have sent the saga function down a different path than the original. */
  replayHintOf(thrown: SerializedStepError): string {
    const missing = this.#findUnknownClass(thrown);
    const cause = missing === undefined ? "a field that a step's error was stored without" : `the class ${missing}`;
    return `. If the function is unchanged, it may depend on ${cause}; add the error's class to the option errors`;
  }

  /** A class of the error or its causes that this process does not know. */
  #findUnknownClass({ classes, listed: declaredClass, cause }: SerializedStepError): string | undefined {
    if (classes !== undefined && prototypeChainOf(this.#prototypeOf(classes, declaredClass)).length < classes.length)
      return classes[0];
    return cause && this.#findUnknownClass(cause);
  }
}

function storedData(data: unknown): SerializedStepError {
  const { value, ...paths } = storedValue(data);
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
  if (isDate(value)) return value;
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
