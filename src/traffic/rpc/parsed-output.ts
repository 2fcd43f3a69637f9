/**
 * The server applies a method's output schema, and sends only the result. The client must not apply the schema again,
 * or transforms would run twice. So the result is sent in a wrapper object (see `exact-wire.ts`) for clients that
 * announce support for it. Other clients, such as those that use Protobuf, get the result only if they do not parse
 * outputs, or if parsing it again is harmless.
 */
import { isBytes } from '../../core/bytes.ts';
import type { Codec } from '../../core/codec.ts';
import { mapInstances, packTypes } from '../../core/codec/value-types.ts';
import { isDate } from '../../core/date.ts';
import { isPlain } from '../../core/is-plain.ts';
import { RequestError } from '../../host/requests/request.ts';
import type { ServedCall } from './call-context.ts';
import { decodeValue, encodeValue, messagePack } from './codecs.ts';
import { andThen, isUnchecked, messageOf, isNoOutput, summarizeIssues, validate, type AnySchema } from './contract.ts';
import { notEncodable } from './errors.ts';
import { wrapOutput, PARSED_KEY, wrapParsed, acceptsWrappers, acceptsParsed } from './exact-wire.ts';
import { isPlainJson } from './json.ts';

/** How a server treats each output or stream item of a method. Both steps may return a promise. */
export interface OutputSteps {
  /**
   * Applies the schema, if there is one. Middleware sees the result.
   *
   * @throws TypeError, which callers see as `internal`: the issues may quote private data
   */
  readonly parse: ((output: unknown) => unknown) | undefined;
  /** Converts that result to the form that its caller reads. @throws RequestError */
  readonly format: (parsed: unknown, call: ServedCall) => unknown;
}

/** Returns the steps for a method's output schema. */
export function outputStepsOf(schema: AnySchema): OutputSteps {
  const message = messageOf(schema);
  const applied = message?.ofHandler ?? schema;
  const parse = (output: unknown): unknown =>
    andThen(validate(applied, output), (result) => {
      if (result.issues === undefined) return result.value;
      throw new TypeError(`the handler's output does not match its schema: ${summarizeIssues(result.issues)}`);
    });
  if (message?.hasUserSchema === false) {
    // Protobuf and ProtoJSON write only the message's fields, so only other codecs need the schema.
    const isWrittenAsMessage = ({ outputCodec }: ServedCall): boolean => message.codecs.includes(outputCodec!);
    return { parse: undefined, format: (output, call) => (isWrittenAsMessage(call) ? output : parse(output)) };
  }
  if (isNoOutput(schema)) return { parse: undefined, format: (_, call) => wrapOutput(undefined, call) };
  return {
    parse: isUnchecked(schema) ? undefined : parse,
    format: (parsed, call) => formatParsed(applied, parsed, call),
  };
}

/**
 * Removes the fields that the schema lacks from an output of middleware, such as a fallback. The values stay, since a
 * cached output has been transformed already.
 */
export function withoutUnknownFields(parse: (output: unknown) => unknown, output: unknown): Promise<unknown> {
  return Promise.try(parse, output).then(
    (parsed) => pickerOf([parsed])(output),
    () => output, // a transform may reject its own result
  );
}

/**
 * Returns a function that keeps the keys of a value that any of the models has. The items of a list share their models,
 * since a schema may reorder them.
 */
function pickerOf(models: readonly unknown[]): (value: unknown) => unknown {
  const [lists, records] = [models.filter(isList), models.filter(isRecord)];
  const pickItem = lists.length > 0 ? pickerOf(lists.flat()) : undefined;
  const entries = Map.groupBy(
    records.flatMap((record) => Object.entries(record)),
    ([key]) => key,
  );
  const fields = [...entries].map(([key, found]) => [key, pickerOf(found.map(([, field]) => field))] as const);
  return (value) => {
    if (isList(value)) return pickItem ? value.map(pickItem) : value;
    if (typeof value !== 'object' || value === null || records.length === 0) return value;
    if (isDate(value) || isBytes(value)) return value;
    const kept = fields.filter(([key]) => key in value);
    if (kept.length === 0 && fields.length > 0 && records.length === 1) return records[0]; // reshaped, as a `Struct` is
    return Object.fromEntries(kept.map(([key, pick]) => [key, pick(Reflect.get(value, key))]));
  };
}

function formatParsed(schema: AnySchema, parsed: unknown, call: ServedCall): unknown {
  if (typeof parsed !== 'object' && isUnchecked(schema)) return wrapOutput(parsed, call);
  const codec = call.outputCodec ?? messagePack;
  const isJson = isPlainJson(codec);
  const isSchemaless = isJson || codec === messagePack;
  if (isSchemaless && acceptsParsed(call.asArrived)) {
    try {
      const message = packTypes(parsed === undefined ? {} : { output: parsed }, isJson);
      // Use the wrapper only if needed. A gateway may have forwarded its own caller's announcement of support, without
      // being able to read the wrapper itself.
      const needsWrapper = !isUnchecked(schema) || (message.dates ?? message.base64 ?? message.buffers) !== undefined;
      return needsWrapper ? wrapParsed(message) : wrapOutput(parsed, call);
    } catch (cause) {
      throw notEncodable('the codec', cause);
    }
  }
  if (isUnchecked(schema)) return wrapOutput(parsed, call);
  const sent = isSchemaless ? asReceived(parsed, isJson) : parsed;
  if (call.asArrived.metadata[PARSED_KEY] === 'plain' || (call.isForeign && !acceptsWrappers(call.asArrived)))
    return wrapOutput(sent, call);
  return Promise.allSettled([isSafeToParseAgain(schema, sent, parsed, isSchemaless ? undefined : codec)]).then(
    ([check]) => {
      const isSafe = check.status === 'fulfilled' && check.value; // a transform may throw on its own result
      if (isSafe || (!acceptsWrappers(call.asArrived) && call.tryLabelAsParsed())) return wrapOutput(sent, call);
      const remedy = `move the transform to the caller, or send ${PARSED_KEY}: plain if the client does not parse outputs`;
      throw new RequestError('invalid-output', `the client would transform the output a second time; ${remedy}`, {
        outcome: 'unknown',
      });
    },
  );
}

/**
 * Whether it is harmless for a client to apply the schema again. It is if the value stays the same, or if validation
 * fails, so that the client gets an error rather than a wrong value.
 */
async function isSafeToParseAgain(schema: AnySchema, sent: unknown, parsed: unknown, codec?: Codec): Promise<boolean> {
  const again = await validate(schema, sent);
  if (again.issues === undefined) return isEqual(again.value, parsed) || isEqual(again.value, sent);
  // Protobuf fills in missing fields and converts types, which can make the value a valid input again.
  return codec === undefined || isSafeToParseAgain(schema, decodeValue(codec, encodeValue(codec, sent)), parsed);
}

/** Deep equality for plain data, dates and bytes. Other instances are compared by identity, since they may have private state. */
function isEqual(a: unknown, b: unknown): boolean {
  if (Object.is(a, b)) return true;
  if (isDate(a) && isDate(b)) return Number(a) === Number(b);
  if (isBytes(a) && isBytes(b)) return a.length === b.length && a.every((byte, index) => byte === b[index]);
  if (!isContainer(a) || !isContainer(b) || Array.isArray(a) !== Array.isArray(b)) return false;
  const keys = Object.keys(a);
  return keys.length === Object.keys(b).length && keys.every((key) => key in b && isEqual(a[key], b[key]));
}

const isList = (value: unknown): value is readonly unknown[] => Array.isArray(value);

function isRecord(value: unknown): value is Readonly<Record<string, unknown>> {
  return isContainer(value) && !Array.isArray(value);
}

function isContainer(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && (Array.isArray(value) || isPlain(value));
}

/**
 * Returns a value as the client would receive it if no type information were sent with it. Dates are converted with
 * `toJSON`. With the JSON codec, other class instances are converted too.
 */
function asReceived(value: unknown, isJson: boolean): unknown {
  const convert = (instance: object): unknown => {
    const { toJSON } = instance as { readonly toJSON?: unknown };
    const isConverted = isJson ? !isBytes(instance) : isDate(instance);
    return isConverted && typeof toJSON === 'function' ? toJSON.call(instance) : instance;
  };
  return (mapInstances([value], convert) ?? [value])[0];
}
