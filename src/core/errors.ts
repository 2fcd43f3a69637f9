import type { ErrorCode } from './error-table.ts';
import { isObject } from './is-object.ts';
import { isError } from './reason.ts';

/** Marks every error of this library. A registered symbol is shared by all loaded copies of the package. */
const BRAND = Symbol.for('quorate.error');

/**
 * Whether a request that ended in an error took effect. `failed`: it had no effect and will have none. `unknown`: it
 * may have taken effect, or still may. Retry a request that is not idempotent only after `failed`.
 */
export type Outcome = 'failed' | 'unknown';

/** What a {@link QuorateError} carries besides its message. */
export interface QuorateErrorOptions {
  /** The error that led to this one. */
  readonly cause?: unknown;
  /**
   * Whether the request may have taken effect.
   *
   * @defaultValue `'failed'`: most errors are raised before anything happened
   */
  readonly outcome?: Outcome;
}

/**
 * Returns a value that identifies an error class. For this library's classes it is the class name, which is the same in
 * all loaded copies of the package. For other classes it is the prototype.
 */
export const errorClassOf = (prototype: object): unknown =>
  Object.hasOwn(prototype, 'ofQuorate') ? prototype.constructor.name : prototype;

/**
 * The base class of all errors of this library. Compare `code`, which is stable across versions; the message may
 * change. `instanceof` also accepts errors from another loaded copy of the package.
 */
export class QuorateError extends Error {
  // Each class spells out its name, because minifiers rename classes. Subclasses do not inherit it.
  static override get name(): string {
    return 'QuorateError';
  }

  /** Makes `instanceof` accept errors from other copies of the package. @internal */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return hasClass(value, errorClassOf(this.prototype));
  }

  /** A marker that each error class of this library redefines, to distinguish it from a user's subclass. @internal */
  ofQuorate?(): void {}

  /** A stable, kebab-case name of what went wrong: one of {@link ErrorCode}, or a custom code. */
  declare readonly code: ErrorCode | (string & {});
  /** Whether the request may have taken effect: `failed` if it did not, `unknown` if it may have. */
  declare readonly outcome: Outcome;
  /**
   * On a `conflict` from a stream or an aggregate whose key did not have the `expected` version: the version it had.
   */
  declare readonly actualVersion?: number;

  constructor(code: ErrorCode | (string & {}), message: string, options: QuorateErrorOptions = {}) {
    super(message, options.cause === undefined ? {} : options);
    this.code = code;
    this.outcome = options.outcome ?? 'failed';
    this.name = new.target.name;
    Object.defineProperty(this, BRAND, { value: true });
  }
}

/**
 * Whether a value is a {@link QuorateError}, even one from another loaded copy of the package.
 *
 * @param code - when given, the error must have this code too
 */
export function isQuorateError(error: unknown, code?: ErrorCode | (string & {})): error is QuorateError {
  return (
    error instanceof Error && BRAND in error && (code === undefined || (error as Partial<QuorateError>).code === code)
  );
}

/**
 * Like `instanceof`, for code that must not import the class, such as a small bundle or a lower folder. The same code
 * can mean different things in these classes.
 */
export const isErrorClass: (
  error: unknown,
  name: 'RequestError' | 'MalformedError' | 'OverloadedError' | 'RefusedError' | 'RetryLaterError',
) => boolean = hasClass;

function hasClass(value: unknown, errorClass: unknown): boolean {
  while ((value &&= Object.getPrototypeOf(value) as unknown)) if (errorClassOf(value) === errorClass) return true;
  return false;
}

/**
 * Marks a `RequestError` whose code is not in the error table, so that policies can recognize it without bundling the
 * table.
 */
export const CUSTOM_CODE = /* @__PURE__ */ Symbol.for('quorate.custom-code');

/** An option is invalid. Code `invalid-option`. The message names the option, the value and what is allowed. */
export class InvalidOptionError extends QuorateError {
  static override get name(): string {
    return 'InvalidOptionError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  /** The name of the option. */
  declare readonly option: string;
  /** A description of the allowed values, as it appears in the error message. */
  declare readonly allowed: string;

  constructor(option: string, value: unknown, allowed: string) {
    super('invalid-option', `${option} is ${describeValue(value)}; it must be ${allowed}`);
    this.option = option;
    this.allowed = allowed;
  }
}

/** The handle was closed before or during the call. Code `closed`. */
export class ClosedError extends QuorateError {
  static override get name(): string {
    return 'ClosedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(subject: string, options: QuorateErrorOptions = {}) {
    super('closed', `${subject} is closed`, options);
  }
}

/**
 * No answer came in time. Code `timeout`. The outcome is `unknown` by default. If there is a `cause`, the message
 * includes it.
 */
export class TimeoutError extends QuorateError {
  static override get name(): string {
    return 'TimeoutError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(subject: string, timeoutMs: number, options: QuorateErrorOptions = {}) {
    const last = isError(options.cause) ? `; the last error was: ${options.cause.message}` : '';
    super('timeout', `${subject} had no answer within ${Math.ceil(timeoutMs)} ms${last}`, {
      outcome: 'unknown',
      ...options,
    });
  }
}

/** A limit on queued or pending work was reached. Wait and try again. Code `overloaded`. */
export class OverloadedError extends QuorateError {
  static override get name(): string {
    return 'OverloadedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(subject: string, limit: number | string, options: QuorateErrorOptions = {}) {
    super('overloaded', `${subject} reached its limit of ${limit}; try again later`, options);
  }
}

/** Untrusted bytes or values do not have the expected format. Code `malformed`. */
export class MalformedError extends QuorateError {
  static override get name(): string {
    return 'MalformedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  constructor(message: string, options: QuorateErrorOptions = {}) {
    super('malformed', message, options);
  }
}

/** Describes any value in a few words, for an error message. */
export function describeValue(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.length > 80 ? `${value.slice(0, 77)}...` : value);
  if (typeof value === 'function') return 'a function';
  if (!isObject(value)) return String(value);
  if (Array.isArray(value)) return 'an array';
  const type = {}.toString.call(value).slice('[object '.length, -1);
  return type === 'Object' ? 'an object' : `a value of type ${type}`;
}
