/**
 * Service contracts: `defineService` and `method` describe an RPC service with schemas, against which inputs and
 * outputs are validated.
 */
import { isPromise } from '../../core/callback-results.ts';
import type { Codec } from '../../core/codec.ts';
import type { UnlessBuffer } from '../../core/codec/plain-type.ts';
import { InvalidOptionError, type Outcome } from '../../core/errors.ts';
import { checkNumber, checkOptionKeys, checkBoolean } from '../../core/options.ts';
import {
  describeIssues,
  type SchemaInput,
  type SchemaIssue,
  type SchemaOutput,
  type SchemaResult,
  type StandardSchema,
} from '../../core/standard-schema.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { CallCodec } from './codecs.ts';
import { markIncomingError } from './errors.ts';

/** A schema of any input and output type, such as one from zod or from `type`. */
// eslint-disable-next-line @typescript-eslint/no-explicit-any -- no narrower type accepts every schema
export type AnySchema = StandardSchema<any, any>;

/** Which side sends a stream of values instead of a single one. */
export type StreamKind = 'none' | 'client' | 'server' | 'both';

/** Options of {@link method}. */
export interface MethodOptions<Input extends AnySchema, Output extends AnySchema, Stream extends StreamKind> {
  /** The schema of the input, which the server validates. @defaultValue none: the method takes no input */
  readonly input?: Input;
  /**
   * The schema of the output. The server parses each output and stream item with it, and sends only the result. An
   * invalid output fails the call with `internal`.
   *
   * @defaultValue none: the method returns nothing
   */
  readonly output?: Output;
  /**
   * Whether the method is safe to call twice. If so, clients also retry calls that may have had an effect.
   *
   * @defaultValue false: clients retry only calls that certainly had no effect
   */
  readonly idempotent?: boolean;
  /**
   * The timeout of a call across all attempts, in milliseconds.
   *
   * @defaultValue the client's timeout; none for streams
   */
  readonly timeoutMs?: number;
  /** Which side sends a stream. Each item is validated by `input` or `output`. @defaultValue `'none'` */
  readonly stream?: Stream;
}

/** One method of a service. Made by {@link method}. */
export interface Method<
  Input extends AnySchema = AnySchema,
  Output extends AnySchema = AnySchema,
  Stream extends StreamKind = StreamKind,
> {
  readonly input: Input;
  readonly output: Output;
  readonly idempotent: boolean;
  readonly timeoutMs: number | undefined;
  readonly stream: Stream;
}

/** The methods of a service, by name. */
export type Methods = Readonly<Record<string, Method>>;

/** What servers implement and clients call. Made by {@link defineService}. */
export interface ServiceDefinition<M extends Methods = Methods> {
  readonly name: string;
  readonly methods: M;
  /**
   * The service's own codec, which takes precedence over the option `codecs`. A service from a `.proto` file has one.
   */
  readonly codec?: CallCodec;
}

/** A schema that first converts a value to a Protobuf message, and then applies the user's schema, if there is one. */
export interface MessageSchema extends AnySchema {
  readonly message: {
    readonly hasUserSchema: boolean;
    /** The codecs that write only the message's fields. */
    readonly codecs: readonly Codec[];
    /** The same schema for the output of a handler, which may have changed a value that was decoded before. */
    readonly ofHandler: AnySchema;
  };
}

/** The parts of a {@link MessageSchema}; `undefined` for any other schema. */
export function messageOf(schema: AnySchema): MessageSchema['message'] | undefined {
  return schema['~standard'].vendor === 'quorate' ? (schema as Partial<MessageSchema>).message : undefined;
}

/** The input type that the caller of a method passes. */
export type InputOf<M extends Method> = SchemaInput<M['input']>;
/** The input type that a method's handler receives, after validation. */
export type CheckedInputOf<M extends Method> = SchemaOutput<M['input']>;
/** The output type that a method's handler returns. */
export type OutputOf<M extends Method> = SchemaInput<M['output']>;
/** The output type that the caller of a method receives, after validation. */
export type CheckedOutputOf<M extends Method> = SchemaOutput<M['output']>;

/** Whether the client sends a stream. */
export function streamsInput(kind: StreamKind): boolean {
  return kind === 'client' || kind === 'both';
}

/** Whether the server sends a stream. */
export function streamsOutput(kind: StreamKind): boolean {
  return kind === 'server' || kind === 'both';
}

/** Marks a schema that checks nothing. Unlike its identity, the mark is the same in every copy of the package. */
const UNCHECKED = /* @__PURE__ */ Symbol.for('quorate.unchecked-schema');

type UncheckedKind = 'type' | 'no-input' | 'no-output';

function createUnchecked(kind: UncheckedKind): StandardSchema {
  const schema: StandardSchema = { '~standard': { version: 1, vendor: 'quorate', validate: (value) => ({ value }) } };
  return Object.defineProperty(schema, UNCHECKED, { value: kind });
}

/** A schema that is derived from an unchecked one may validate, so an inherited mark does not count. */
function uncheckedKindOf(schema: AnySchema): UncheckedKind | undefined {
  return Object.hasOwn(schema, UNCHECKED) ? (schema as { readonly [UNCHECKED]?: UncheckedKind })[UNCHECKED] : undefined;
}

const BARE_TYPE = /* @__PURE__ */ createUnchecked('type');
const NO_INPUT = /* @__PURE__ */ createUnchecked('no-input');
const NO_OUTPUT = /* @__PURE__ */ createUnchecked('no-output');

/** Whether a schema is the input of a method that takes none. */
export function isNoInput(schema: AnySchema): boolean {
  return uncheckedKindOf(schema) === 'no-input';
}

/** Whether a schema is the output of a method that returns nothing. */
export function isNoOutput(schema: AnySchema): boolean {
  return uncheckedKindOf(schema) === 'no-output';
}

/** Whether a schema is a {@link type}, which promises a type but does nothing to a value. */
export function isBareType(schema: AnySchema): boolean {
  return uncheckedKindOf(schema) === 'type';
}

/** Whether a schema checks nothing. */
export function isUnchecked(schema: AnySchema): boolean {
  return Object.hasOwn(schema, UNCHECKED);
}

/**
 * A schema that gives a value its TypeScript type, and validates nothing. Use it between processes that you trust. To
 * validate values, use a schema from zod, valibot or arktype.
 */
export function type<T>(): StandardSchema<T> {
  return BARE_TYPE as StandardSchema<T>;
}

/**
 * Describes a method of a service for {@link defineService}. The server validates the input, and sends only the
 * result of the output schema.
 *
 * Declare bytes in an input as `Uint8Array`, since they arrive as that. Callers can still pass a `Buffer`.
 *
 * @throws InvalidOptionError
 */
export function method<
  Input extends AnySchema = StandardSchema<void>,
  Output extends AnySchema = StandardSchema<void>,
  Stream extends StreamKind = 'none',
>(
  options?: MethodOptions<Input, Output, Stream> &
    UnlessBuffer<SchemaInput<NoInfer<Input>>, { 'an input must be declared as Uint8Array, not Buffer': never }>,
): Method<NoInfer<Input>, NoInfer<Output>, NoInfer<Stream>>;
export function method(options: MethodOptions<AnySchema, AnySchema, StreamKind> = {}): Method {
  const { input, output, idempotent = false, timeoutMs } = options;
  checkOptionKeys('method', options, 'input output idempotent timeoutMs stream');
  const stream = options.stream ?? 'none';
  return Object.freeze({
    input: input ?? NO_INPUT,
    output: output ?? NO_OUTPUT,
    idempotent: checkBoolean('idempotent', idempotent), // a truthy string would repeat calls that had an effect
    timeoutMs: timeoutMs === undefined ? undefined : checkNumber('timeoutMs', timeoutMs, { min: 1, integer: false }),
    stream,
  });
}

const SERVICE_NAME = /^[a-zA-Z][a-zA-Z0-9._-]{0,63}$/;
const METHOD_NAME = /^[a-zA-Z][a-zA-Z0-9_]{0,63}$/;

/**
 * Defines a service that servers implement and clients call, without generated code.
 *
 * You can add methods later. To change a method's input or output in a way that would break existing clients, add a
 * method with a new name.
 *
 * @param name - 1 to 64 letters, digits, dots, dashes and underscores
 * @throws InvalidOptionError
 */
export function defineService<M extends Methods>(name: string, methods: M): ServiceDefinition<M> {
  if (typeof name !== 'string' || !SERVICE_NAME.test(name)) {
    const allowed = '1 to 64 letters, digits, dots, dashes and underscores, and begin with a letter';
    throw new InvalidOptionError('name', name, allowed);
  }
  for (const key of Object.keys(methods)) {
    if (!METHOD_NAME.test(key) || isReserved(key)) {
      const allowed = '1 to 64 letters, digits and underscores, begin with a letter, and not be then or constructor';
      throw new InvalidOptionError('a name in methods', key, allowed);
    }
  }
  return Object.freeze({ name, methods });
}

/** Whether a method name is reserved. A method named `then` would make the service client look like a promise. */
export function isReserved(name: string): boolean {
  return name === 'then' || name in Object.prototype;
}

/** Which value of a call is being validated. */
type Side = 'input' | 'output';

/**
 * Validates a value and returns the schema's result, synchronously if the schema is synchronous.
 *
 * @throws RequestError with code `invalid-input`, outcome `failed`, or `invalid-output`, outcome `unknown`
 */
export function checkValue(
  schema: AnySchema,
  value: unknown,
  side: Side,
  outcome: Outcome = side === 'input' ? 'failed' : 'unknown',
): unknown {
  return andThen(validate(schema, value), (result) => valueOf(result, side, outcome));
}

/** Runs a schema. Codecs write `undefined` as `null`, so a schema that rejects one of them is tried with the other. */
export function validate(schema: AnySchema, value: unknown): SchemaResult<unknown> | Promise<SchemaResult<unknown>> {
  const standard: StandardSchema['~standard'] = schema['~standard'];
  if (value !== null && value !== undefined) return standard.validate(value);
  return andThen(standard.validate(value), (first) => {
    if (first.issues === undefined) return first;
    const other = standard.validate(value === null ? undefined : null);
    return andThen(other, (second): SchemaResult<unknown> => (second.issues === undefined ? second : first));
  });
}

/** Like `then`, but synchronous if the value is not a promise. */
export function andThen<T, R>(value: T | Promise<T>, next: (value: T) => R | Promise<R>): R | Promise<R> {
  return isPromise(value) ? Promise.resolve(value).then(next) : next(value);
}

/**
 * Passes each item of a stream through `check`, which may return a promise.
 * Once one of the `signals` has aborted, it yields no further item, whatever the protocol has buffered.
 */
export async function* checkedItems(
  items: AsyncIterable<unknown>,
  side: Side,
  signals: readonly (AbortSignal | undefined)[],
  check: (item: unknown) => unknown,
): AsyncGenerator<unknown, void, undefined> {
  try {
    for await (const item of items) {
      for (const signal of signals) if (signal?.aborted === true) throw signal.reason;
      yield check(item);
    }
  } catch (error) {
    throw side === 'input' ? markIncomingError(error) : error;
  }
}

/** An invalid input can have an issue for each of its values, so an error lists only the first ones. */
const MAX_ISSUES = 100;
/** How many of these issues the message repeats. */
const MAX_DESCRIBED_ISSUES = 10;
/** Limits on one issue, whose message and path may quote the input. */
const [MAX_MESSAGE_LENGTH, MAX_KEY_LENGTH, MAX_PATH_LENGTH] = [256, 64, 32];

/** Describes the first issues of a value, in a string of bounded length. */
export function summarizeIssues(issues: readonly SchemaIssue[]): string {
  const more = issues.length - MAX_DESCRIBED_ISSUES;
  return describeIssues(issues.slice(0, MAX_DESCRIBED_ISSUES).map(plainIssue)) + (more > 0 ? `; and ${more} more` : '');
}

function valueOf(result: SchemaResult<unknown>, side: Side, outcome: Outcome): unknown {
  if (result.issues === undefined) return result.value;
  const { issues } = result;
  throw new RequestError(`invalid-${side}`, `the ${side} of the call is invalid: ${summarizeIssues(issues)}`, {
    outcome,
    details: { issues: issues.slice(0, MAX_ISSUES).map(plainIssue) },
  });
}

function plainIssue({ message, path = [] }: SchemaIssue): SchemaIssue {
  const cut = (text: unknown, length: number): string => String(text).slice(0, length).toWellFormed();
  const keys = path.slice(0, MAX_PATH_LENGTH).map((part) => (typeof part === 'object' ? part.key : part));
  return {
    message: cut(message, MAX_MESSAGE_LENGTH),
    path: keys.map((key) => (typeof key === 'number' ? key : cut(key, MAX_KEY_LENGTH))),
  };
}
