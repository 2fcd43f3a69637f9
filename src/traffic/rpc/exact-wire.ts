/**
 * Lets RPC calls distinguish `undefined` from `null`, although codecs encode both as `null`.
 *
 * The server sends `undefined` in a wrapper object. It does so only if the client announces support in the call's
 * metadata; other clients get `null`. A wrapper also marks an output that the server has already parsed with its
 * schema, so that the client does not parse it again.
 */
import type { Metadata } from './metadata.ts';
import type { Call } from './middleware.ts';

/** The metadata key, and the only key of a wrapper. */
const EXACT_MARKER_KEY = 'quorate-exact';

/**
 * Builds the metadata value with which a client announces support for wrappers. It names the method, so that it has no
 * effect if a gateway forwards its metadata to a different method.
 */
function announcement({ service, method }: Call, hasInput: boolean): string {
  return `${service}/${method}${hasInput ? '' : ';no-input'}`;
}

/** Tells the server that this client reads wrappers and parsed outputs, and whether the input is `undefined`. */
export function announceWrapperSupport(call: Call, input: unknown): void {
  const value = (call.metadata[PARSED_KEY] = announcement(call, true));
  call.metadata[EXACT_MARKER_KEY] = input === undefined ? announcement(call, false) : value;
}

/** Returns metadata without that announcement. Handlers do not see it, so they cannot forward it for another client. */
export function withoutAnnouncements(metadata: Metadata): Metadata {
  if (!(EXACT_MARKER_KEY in metadata || PARSED_KEY in metadata)) return metadata;
  const { [EXACT_MARKER_KEY]: _exact, [PARSED_KEY]: _parsed, ...rest } = metadata;
  return rest;
}

/** Whether the client has announced that its input is `undefined`. */
export function hasNoInput(call: Call): boolean {
  return call.metadata[EXACT_MARKER_KEY] === announcement(call, false);
}

/** Whether the client has announced that it reads wrappers. */
export function acceptsWrappers(call: Call): boolean {
  return call.metadata[EXACT_MARKER_KEY] === announcement(call, true) || hasNoInput(call);
}

/** The metadata key with which a client asks for parsed outputs. */
export const PARSED_KEY = 'quorate-parsed';

/** Whether the client has announced that it reads the results of {@link wrapParsed}. */
export function acceptsParsed(call: Call): boolean {
  return call.metadata[PARSED_KEY] === announcement(call, true);
}

/** Restores the announcements of a client that reads parsed outputs, which over HTTP are not headers. */
export function restoreAnnouncements(call: Call): void {
  call.metadata[EXACT_MARKER_KEY] ??= announcement(call, true);
  call.metadata[PARSED_KEY] ??= announcement(call, true);
}

/** Wraps a message with an output that the server has parsed. */
export function wrapParsed(message: object): object {
  return { [EXACT_MARKER_KEY]: [message, 'parsed'] };
}

/** Whether a response was made by {@link wrapParsed}. */
export function isParsedWrapper(response: unknown): boolean {
  return isWrapper(response) && response[EXACT_MARKER_KEY][1] === 'parsed';
}

/**
 * Turns `undefined` into an empty wrapper, if the client supports wrappers. An output that happens to look like a
 * wrapper is escaped by wrapping it too.
 */
export function wrapOutput(output: unknown, call: { readonly asArrived: Call }): unknown {
  if (output !== undefined && !isWrapper(output)) return output;
  if (!acceptsWrappers(call.asArrived)) return output;
  return { [EXACT_MARKER_KEY]: output === undefined ? [] : [output] };
}

/** The reverse of {@link wrapOutput}. */
export function unwrapOutput(output: unknown): unknown {
  return isWrapper(output) ? output[EXACT_MARKER_KEY][0] : output;
}

function isWrapper(value: unknown): value is { readonly [EXACT_MARKER_KEY]: readonly unknown[] } {
  return (
    typeof value === 'object' && value !== null && EXACT_MARKER_KEY in value && Array.isArray(value[EXACT_MARKER_KEY])
  );
}
