import { MalformedError } from '../../base/core/errors.js';
import type { NodeId } from '../../base/core/node-id.js';
import type { RequestContext } from '../../io/requests/serve.js';
import { formatMetadata, type Metadata } from './metadata.js';

/**
 * A call as the body of a request. The head is `service/method`, and behind it a line `name:value` for each metadata. Then come the input,
 * how much time is left in milliseconds, and the stream if there is one. Further elements are ignored.
 *
 * When another codec than that of the transport wrote input and output, its content type stands behind a space after the method: servers
 * that do not know it find no such method, and refuse the call. The two are then bytes, or null.
 *
 * A list, and one text for all names, take half of the time that an object with names took.
 */
export type CallBody = readonly [head: string, input: unknown, timeoutMs: number, stream?: StreamStart];

/** What a client says of the streams of a call. */
export interface StreamStart {
  /** Tells those of one client apart. */
  readonly id: number;
  /** How many bytes the server may send before the client says more. */
  readonly window: number;
}

/** A call as it came from outside. */
export interface ParsedCall {
  readonly from: NodeId;
  readonly caller: RequestContext;
  readonly path: string;
  /** Which codec wrote the input; `undefined` for that of the transport. */
  readonly type: string | undefined;
  readonly metadata: string;
  readonly input: unknown;
  readonly timeoutMs: number;
  readonly stream: unknown;
}

/** @throws MalformedError */
export function parseCall(body: readonly unknown[], caller: RequestContext): ParsedCall {
  const [head, input, timeoutMs, stream] = body;
  if (typeof head !== 'string' || typeof timeoutMs !== 'number' || !(timeoutMs >= 0)) {
    throw new MalformedError('the request is not a call');
  }
  if (head !== lastHead.text) lastHead = parseHead(head);
  const { path, type, metadata } = lastHead;
  return { from: caller.from, caller, path, type, metadata, input, timeoutMs, stream };
}

/** What {@link Head} has written. */
type ParsedHead = Pick<ParsedCall, 'path' | 'type' | 'metadata'> & { readonly text: string };

/** What was read last: to compare costs less than to take apart, and most calls have the head of the one before. */
let lastHead = parseHead('');

/** Takes the head of a call apart. */
export function parseHead(text: string): ParsedHead {
  const end = text.indexOf('\n');
  const metadata = end === -1 ? '' : text.slice(end + 1);
  const name = end === -1 ? text : text.slice(0, end);
  const space = name.indexOf(' ');
  if (space === -1) return { text, path: name, type: undefined, metadata };
  return { text, path: name.slice(0, space), type: name.slice(space + 1), metadata };
}

/** Makes the heads of the calls of a method. Most have the same metadata as the one before, and a new text costs more than to compare it. */
export class Head {
  readonly #path: string;
  #metadata = '';
  #text: string;

  constructor(path: string) {
    this.#path = path;
    this.#text = `${path}\n`;
  }

  /** @throws InvalidOptionError */
  with(metadata: Readonly<Metadata>): string {
    const text = formatMetadata(metadata);
    if (text !== this.#metadata) {
      this.#metadata = text;
      this.#text = `${this.#path}\n${text}`;
    }
    return this.#text;
  }
}
