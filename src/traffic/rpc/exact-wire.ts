/**
 * Lets RPC calls distinguish `undefined` from `null`, although codecs encode both as `null`.
 *
 * For a service with `exact: true`, the server wraps `undefined` in a marker object, called a "box". It does so only if
 * the client announces support in the call's metadata; other clients get `null`. With `parseOutput: 'server'`, a box
 * also marks an output that the server has already parsed with its schema, so that the client does not parse it again.
 */
import type { Call } from './middleware.js';

/** The metadata key, and the only key of a box. */
const EXACT_MARKER_KEY = 'quorate-exact';

/**
 * Builds the metadata value with which a client announces support for boxes. It names the method, so that it has no
 * effect if a handler forwards its metadata to a different method.
 */
function announcement({ service, method }: Call, hasInput: boolean): string {
  return `${service}/${method}${hasInput ? '' : ';no-input'}`;
}

/** Tells the server that this client reads boxes, and whether the input is `undefined`. */
export function announceBoxSupport(call: Call, input: unknown): void {
  call.metadata[EXACT_MARKER_KEY] = announcement(call, input !== undefined);
  // A gateway may have copied this key from its own caller's metadata, where it described a different client.
  if (PARSED_KEY in call.metadata) Reflect.deleteProperty(call.metadata, PARSED_KEY);
}

/** Whether the client has announced that its input is `undefined`. */
export function hasNoInput(call: Call): boolean {
  return call.metadata[EXACT_MARKER_KEY] === announcement(call, false);
}

/** Whether the client has announced that it reads boxes. */
export function readsBoxes(call: Call): boolean {
  return call.metadata[EXACT_MARKER_KEY] === announcement(call, true) || hasNoInput(call);
}

/** The metadata key with which a client asks for parsed outputs. */
export const PARSED_KEY = 'quorate-parsed';

/** Tells the server that this client reads a {@link parsedBox}. */
export function announceParsedSupport(call: Call): void {
  call.metadata[PARSED_KEY] = announcement(call, true);
}

/** Whether the client has announced that it reads a {@link parsedBox}. */
export function readsParsed(call: Call): boolean {
  return call.metadata[PARSED_KEY] === announcement(call, true);
}

/** Wraps a message with an output that the server has parsed. */
export function parsedBox(message: object): object {
  return { [EXACT_MARKER_KEY]: [message, 'parsed'] };
}

/** Whether a response is a {@link parsedBox}. */
export function isParsedBox(response: unknown): boolean {
  return isBox(response) && response[EXACT_MARKER_KEY][1] === 'parsed';
}

/**
 * Turns `undefined` into an empty box, if the client supports boxes. An output that happens to look like a box is
 * escaped by wrapping it in a real box.
 */
export function box(output: unknown, call: Call): unknown {
  if (output !== undefined && !isBox(output)) return output;
  if (!readsBoxes(call)) return output;
  return { [EXACT_MARKER_KEY]: output === undefined ? [] : [output] };
}

/** The reverse of {@link box}. */
export function unbox(output: unknown): unknown {
  return isBox(output) ? output[EXACT_MARKER_KEY][0] : output;
}

function isBox(value: unknown): value is { readonly [EXACT_MARKER_KEY]: readonly unknown[] } {
  return (
    typeof value === 'object' && value !== null && EXACT_MARKER_KEY in value && Array.isArray(value[EXACT_MARKER_KEY])
  );
}
