// Codecs encode `undefined` as `null`. A service defined with `exact: true` distinguishes them above the codec, so that
// this works on every transport: it wraps `undefined` in a marker object, a "box". The server does so only if the
// client announces support in the metadata. Other peers see `null`. With `parseOutput: 'server'`, a box also marks an
// output that the client must not parse again.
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
  if (PARSED_KEY in call.metadata) Reflect.deleteProperty(call.metadata, PARSED_KEY); // forwarded by a gateway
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

/** Turns `undefined` into an empty box, if the client reads boxes. An output that looks like a box is put into one. */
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
