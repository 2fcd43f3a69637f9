import { MalformedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { RequestContext } from '../../host/requests/serve.ts';
import { formatMetadata, type Metadata } from './metadata.ts';

/**
 * The wire format of a call. The head is `service/method`, followed by one `name:value` line per metadata entry. Then
 * come the input, the remaining time in milliseconds, and any stream parameters. Further elements are ignored.
 *
 * With a codec other than the transport's, the method is followed by a space and the content type, and input and output
 * are bytes or null.
 *
 * An array with a single head string is twice as fast as an object with named fields.
 */
export type CallBody = readonly [head: string, input: unknown, timeoutMs: number, stream?: StreamStart];

/** The stream parameters that a client sends with a call. */
export interface StreamStart {
  /** Identifies the stream among this client's streams. */
  readonly id: number;
  /** The initial flow control window: how many bytes the server may send before it needs more credit. */
  readonly window: number;
}

/** A call received from a peer. */
export interface ParsedCall {
  readonly from: NodeId;
  readonly caller: RequestContext;
  readonly path: string;
  /** The input's content type; `undefined` if the transport's codec encoded it. */
  readonly type: string | undefined;
  readonly metadata: string;
  readonly input: unknown;
  readonly timeoutMs: number;
  readonly stream: unknown;
}

/** Validates and parses a received {@link CallBody}. @throws MalformedError */
export function parseCall(body: readonly unknown[], caller: RequestContext): ParsedCall {
  const [head, input, timeoutMs, stream] = body;
  if (typeof head !== 'string' || typeof timeoutMs !== 'number' || !(timeoutMs >= 0)) {
    throw new MalformedError('the request is not a call');
  }
  if (head !== lastHead.text) lastHead = parseHead(head);
  const { path, type, metadata } = lastHead;
  return {
    from: caller.from,
    caller,
    path,
    type,
    metadata,
    input,
    timeoutMs: timeoutMs < NO_TIMEOUT_MS ? timeoutMs : Infinity,
    stream,
  };
}

/** MessagePack has no `Infinity`, so "no timeout" arrives as about 2^53 milliseconds. */
const NO_TIMEOUT_MS = 2 ** 52;

/** The parsed form of a string from {@link CallHead}. */
type ParsedHead = Pick<ParsedCall, 'path' | 'type' | 'metadata'> & { readonly text: string };

/** The last parsed head. Consecutive calls usually share a head, and comparing is cheaper than parsing. */
let lastHead = parseHead('');

/** Splits a call's head into path, content type and metadata. */
function parseHead(text: string): ParsedHead {
  const end = text.indexOf('\n');
  const metadata = end === -1 ? '' : text.slice(end + 1);
  const name = end === -1 ? text : text.slice(0, end);
  const space = name.indexOf(' ');
  if (space === -1) return { text, path: name, type: undefined, metadata };
  return { text, path: name.slice(0, space), type: name.slice(space + 1), metadata };
}

/**
 * Builds the head strings for one method's calls. Caches the last string, because consecutive calls usually have the
 * same metadata.
 */
export class CallHead {
  readonly #path: string;
  #metadata = '';
  #text: string;

  constructor(path: string) {
    this.#path = path;
    this.#text = `${path}\n`;
  }

  /** Returns the head string for a call with this metadata. @throws InvalidOptionError */
  with(metadata: Readonly<Metadata>): string {
    const text = formatMetadata(metadata);
    if (text !== this.#metadata) {
      this.#metadata = text;
      this.#text = `${this.#path}\n${text}`;
    }
    return this.#text;
  }
}
