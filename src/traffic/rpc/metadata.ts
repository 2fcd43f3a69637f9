import { InvalidOptionError, QuorateError } from '../../core/errors.ts';
import { reasonOf } from '../../core/reason.ts';
import type { Warner } from '../../core/report.ts';
import { parseTraceparent, validTracestate } from './trace-context.ts';

/**
 * Short strings with lower-case names, sent with the input of a call. Over HTTP they are headers. `traceparent`,
 * `tracestate` and names that start with `global-` are passed on to the calls that a handler makes. All others stop at
 * the server.
 */
export type Metadata = Record<string, string>;

/** The metadata of a response over gRPC, Connect or plain HTTP. */
export interface AnswerMetadata {
  /**
   * The metadata that is sent before the output, or before the first item of a stream. In a bidirectional gRPC stream,
   * any headers already set are sent when the handler starts to read. Later changes are not sent.
   */
  readonly headers: Metadata;
  /** The metadata that is sent at the end of the call, even after an error. */
  readonly trailers: Metadata;
}

/** The size limit for metadata. Servers behind proxies reject larger headers. */
const MAX_LENGTH = 8192;

const NAME = /^[a-z0-9][a-z0-9._-]*$/;
const VALUE = /^[\x20-\x7e]*$/;

/**
 * Copies a caller's metadata, dropping `null` and `undefined` values. Otherwise a missing value, such as an idempotency
 * key, would be sent as the string `undefined`, and unrelated calls would share it.
 */
export function copyMetadata(source: Readonly<Record<string, string | null | undefined>>): Metadata {
  const metadata = { ...source };
  for (const name in metadata) if (metadata[name] === undefined || metadata[name] === null) delete metadata[name];
  return metadata as Metadata;
}

/** The last formatted metadata, as alternating names and values. Cached because many calls have the same metadata. */
let lastEntries: readonly string[] = [];
let lastText = '';

/**
 * Formats metadata as one string of `name:value` lines, which encodes and decodes several times faster than an object.
 *
 * @throws InvalidOptionError
 */
export function formatMetadata(metadata: Readonly<Metadata>): string {
  if (matchesCache(metadata)) return lastText;
  const entries = Object.entries(metadata);
  for (const [name, value] of entries) checkEntry(name, value);
  const text = entries.map(([name, value]) => `${name}:${value}\n`).join('');
  if (text.length > MAX_LENGTH)
    throw new InvalidOptionError('metadata', metadata, `${MAX_LENGTH} characters or less, not ${text.length}`);
  lastEntries = entries.flat();
  return (lastText = text);
}

function matchesCache(metadata: Readonly<Metadata>): boolean {
  let index = 0;
  for (const name in metadata) {
    if (lastEntries[index] !== name || lastEntries[index + 1] !== metadata[name]) return false;
    index += 2;
  }
  return index === lastEntries.length;
}

/**
 * Validates one entry, because a line break would inject extra metadata. Errors never include the value, which may be
 * secret.
 */
export function checkEntry(name: string, value: string): void {
  if (!NAME.test(name)) {
    const shown = name.replace(/([^\w.-]).+/s, '$1...'); // an invalid name may contain a secret value
    throw new InvalidOptionError('a name in metadata', shown, 'lower-case letters, digits and -._');
  }
  if (VALUE.test(value)) return;
  const description = /[\r\n]/.test(value) ? 'a string with a line break' : 'a string with other characters';
  const allowed = 'printable ASCII text; trim it, or encode it, for instance as base64';
  throw new InvalidOptionError(`metadata.${name}`, description, allowed);
}

/** Lets a handler write the names of response headers as usual, such as `Cache-Control`. */
export function withLowerCaseNames(metadata: Metadata): Metadata {
  const lowerCased: Metadata = {};
  for (const name in metadata) lowerCased[name.toLowerCase()] = metadata[name]!;
  return lowerCased;
}

/** Returns the error that replaces a call's own `error` if the handler has also set invalid response metadata. */
export function checkAnswerMetadata(
  metadata: AnswerMetadata | undefined,
  error: QuorateError,
): QuorateError | undefined {
  try {
    if (metadata !== undefined) [metadata.headers, metadata.trailers].map(withLowerCaseNames).forEach(formatMetadata);
    return undefined;
  } catch (cause) {
    const message = `the response with the error ${error.code} has invalid metadata: ${reasonOf(cause)}`;
    return new QuorateError('internal', message, { outcome: error.outcome, cause: error });
  }
}

/** Parses untrusted metadata, skipping lines that are not `name:value`. */
export function parseMetadata(text: string): Metadata {
  const metadata: Metadata = {};
  for (const line of text.split('\n')) {
    const colon = line.indexOf(':');
    if (colon > 0) metadata[line.slice(0, colon)] = line.slice(colon + 1);
  }
  return metadata;
}

/**
 * Copies trace and `global-` metadata to a nested call, without overwriting. Values that are valid in HTTP headers but
 * not in metadata are skipped, or every nested call would fail.
 */
export function propagateMetadata(from: Readonly<Metadata>, to: Metadata, warner: Warner): void {
  for (const name in from) {
    if (!name.startsWith('global-') || !NAME.test(name)) continue;
    const value = String(from[name]).replaceAll('\t', ' ');
    if (VALUE.test(value)) to[name] ??= value;
    else warnOfDropped(warner, name, 'its value is not printable ASCII; encode it, for instance as base64');
  }
  const { traceparent } = from;
  if (to.traceparent !== undefined || parseTraceparent(traceparent) === null || !VALUE.test(traceparent!)) return;
  to.traceparent = traceparent!;
  const tracestate = validTracestate(from.tracestate);
  if (tracestate !== undefined) to.tracestate ??= tracestate;
}

/** Warns that a metadata entry was dropped, once per reason. */
export function warnOfDropped(warner: Warner, name: string, reason: string): void {
  warner.warnOnce('not-encodable', reason, () => `the metadata ${name.slice(0, 80)} was not sent, since ${reason}`);
}
