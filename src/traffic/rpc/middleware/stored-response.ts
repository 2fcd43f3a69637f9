/**
 * Converts the result of an RPC call to and from the form that is stored with its idempotency key, so that it can be
 * replayed to a retry.
 */
import { isBytes } from '../../../core/bytes.ts';
import { NotEncodableError } from '../../../core/codec/encode-error.ts';
import { packTypes, unpackTypes } from '../../../core/codec/value-types.ts';
import { isDate } from '../../../core/date.ts';
import type { Outcome, QuorateError } from '../../../core/errors.ts';
import { typeOf } from '../../../core/json-loss.ts';
import { afterEffects, outcomeFields } from '../../../core/outcome.ts';
import { dateAt } from '../../../core/system.ts';
import { RequestError } from '../../../host/requests/request.ts';

/** A response in a form that MessagePack can hold, whatever codec the call or its retry uses. */
export type StoredResponse =
  | StoredOutput
  | {
      readonly code: string;
      readonly message: string;
      readonly outcome: Outcome;
      readonly details: unknown;
      readonly afterEffects?: true;
      readonly parsed?: StoredOutput;
    };

interface StoredOutput {
  readonly output: unknown;
  /** The paths of the `Buffer` values in the output, so that they are restored as `Buffer` rather than `Uint8Array`. */
  readonly buffers?: unknown;
}

/**
 * Converts a handler's output for storage.
 *
 * Stored format: an output that its schema has parsed (`isParsed`) is in the `parsed` field of an error record. A server
 * of 1.1.0 without `parseOutput` replays that error, and not the output, which its client would parse a second time.
 *
 * @throws NotEncodableError
 */
export function storedOutput(output: unknown, isParsed = false): StoredResponse {
  const packed = pack(output);
  const { buffers } = packTypes({ output: unpack(packed) });
  const stored = { output: packed, ...(buffers && { buffers }) };
  if (!isParsed) return stored;
  const message = "only a server with parseOutput: 'server' can replay this response; retry with the same key";
  return { code: 'unavailable', message, outcome: 'unknown', details: pack(undefined), parsed: stored };
}

/** Converts a handler's error for storage. @throws NotEncodableError */
export function storedError(error: QuorateError & { readonly details?: unknown }): StoredResponse {
  const { code, message, details } = error;
  return { code, message: message.toWellFormed(), ...outcomeFields(error), details: pack(details) };
}

function restoreOutput({ output, buffers }: StoredOutput): unknown {
  const message = { output: unpack(output), buffers };
  unpackTypes(message);
  return message.output;
}

/**
 * Returns the output, or throws the error.
 *
 * @param parse - applies the method's output schema to an output that was stored without it, and may hold other fields
 */
export function replay(response: StoredResponse, parse?: (output: unknown) => unknown): unknown {
  if ('output' in response) return parse ? parse(restoreOutput(response)) : restoreOutput(response);
  if (response.parsed !== undefined) return restoreOutput(response.parsed);
  const { code, message, outcome, details } = response;
  throw afterEffects(
    response.afterEffects === true,
    new RequestError(code, message, { outcome, details: unpack(details) }),
  );
}

/** Converts a value for MessagePack. Containers and unsupported types become tagged arrays: `[kind, ...parts]`. */
function pack(value: unknown): unknown {
  if (value === undefined || typeof value === 'function') return ['undefined'];
  if (typeof value === 'number' && !Number.isFinite(value)) return ['number', String(value)];
  if (typeof value === 'bigint' || '__isLong__' in Object(value)) return ['bigint', (value as bigint).toString()];
  if (typeof value !== 'object' || value === null || isBytes(value)) return value;
  if (isDate(value)) return ['date', pack(Number(value))];
  if (Array.isArray(value)) return ['array', ...value.map(pack)];
  // Skip `toJSON` for a protobufjs message (which has `$type`), because it is sent field by field.
  const { toJSON, $type } = value as { readonly toJSON?: unknown; readonly $type?: unknown };
  if (typeof toJSON === 'function' && $type === undefined) return pack(toJSON.call(value));
  if (typeOf(value) !== 'Object') throw new NotEncodableError('', `is of type ${typeOf(value)}`);
  return ['object', ...Object.entries(value).map(([key, field]) => [key, pack(field)])];
}

function unpack(packed: unknown): unknown {
  if (!Array.isArray(packed)) return packed;
  const [kind, ...parts] = packed as unknown[];
  if (kind === 'number') return Number(parts[0]);
  if (kind === 'bigint') return BigInt(parts[0] as string);
  if (kind === 'date') return dateAt(unpack(parts[0]) as number);
  if (kind === 'array') return parts.map(unpack);
  if (kind !== 'object') return undefined;
  return Object.fromEntries((parts as [string, unknown][]).map(([key, field]) => [key, unpack(field)]));
}
