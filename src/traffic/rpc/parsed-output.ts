/**
 * The server side of the service option `parseOutput: 'server'`: the server applies the output schema, and sends only
 * the result. The client must not apply the schema again, or transforms would run twice. So the result is sent in a
 * wrapper object (see `exact-wire.ts`) for clients that announce support for it. Other clients get the result only if
 * they do not parse outputs, or if parsing it again is harmless.
 */
import { mapInstances, packTypes } from '../../base/codec/value-types.ts';
import { isBytes } from '../../base/core/bytes.ts';
import type { Codec } from '../../base/core/codec.ts';
import { isDate } from '../../base/core/date.ts';
import { RequestError } from '../../io/requests/request.ts';
import type { ServedCall } from './call-context.ts';
import { decodeValue, encodeValue } from './codecs.ts';
import { isEqual, valueOf } from './compat-exact.ts';
import { andThen, isUnchecked, NO_OUTPUT, validate, type AnySchema } from './contract.ts';
import { notEncodable } from './errors.ts';
import { wrapOutput, PARSED_KEY, wrapParsed, acceptsWrappers, acceptsParsed } from './exact-wire.ts';
import { isPlainJson } from './json.ts';
import { messagePack } from './lone-surrogates.ts';

/** Parses a handler's output. May return a promise. @throws TypeError, which callers see as `internal` */
export function parseOutput(schema: AnySchema, output: unknown): unknown {
  return schema === NO_OUTPUT ? undefined : andThen(validate(schema, output), valueOf);
}

/** Converts a parsed output to the form that its caller reads. May return a promise. @throws RequestError */
export function formatParsed(schema: AnySchema, parsed: unknown, call: ServedCall): unknown {
  const codec = call.outputCodec ?? messagePack;
  const isJson = isPlainJson(codec);
  const isSchemaless = isJson || codec === messagePack;
  if (isSchemaless && acceptsParsed(call)) {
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
  if (call.metadata[PARSED_KEY] === 'plain' || (call.isForeign && !acceptsWrappers(call)))
    return wrapOutput(sent, call);
  return Promise.allSettled([isSafeToParseAgain(schema, sent, parsed, isSchemaless ? undefined : codec)]).then(
    ([check]) => {
      const isSafe = check.status === 'fulfilled' && check.value; // a transform may throw on its own result
      if (isSafe || (!acceptsWrappers(call) && call.tryLabelAsParsed())) return wrapOutput(sent, call);
      const remedy = `give its contract parseOutput: 'server', or send ${PARSED_KEY}: plain if it does not parse outputs`;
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
