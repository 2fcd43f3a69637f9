import { ClosedError, QuorateError, type Clock } from '../../core/index.js';
import { Interruptible, onAbort } from '../../waiting/index.js';
import { COMMON_CODECS, JSON_TYPE } from '../codecs.js';
import { decodeOutput } from '../coded-values.js';
import { streamsInput } from '../contract.js';
import type { OutgoingCall } from '../outgoing-call.js';
import { sendEach } from '../streams/send-each.js';
import { callError, foreign, readError } from './errors.js';
import { LineReader, LINES_TYPE, LineWriter } from './lines.js';
import { bytesOf, post, type Target } from './post.js';
import { typeOf } from './headers.js';

/** The largest item that a client takes, in bytes, as over TCP. */
const MAX_ITEM_BYTES = 8 << 20;

const json = COMMON_CODECS.get(JSON_TYPE)!;

/**
 * Makes a call with streams. Resolves when it is over, with the output that is not streamed, if there is one.
 *
 * @param over - aborts the call when the stream of the client fails; is to be aborted afterwards, since the server may have answered before it had
 * all items
 */
export async function callWithStreams(
  input: unknown,
  call: OutgoingCall,
  target: Target,
  over: AbortController,
): Promise<unknown> {
  const { stream: kind, onItems } = call;
  const { signal } = over;
  const sendsItems = streamsInput(kind);
  const body = sendsItems
    ? linesOf(input as AsyncIterable<unknown>, over, target.clock)
    : input === undefined
      ? undefined
      : json.encode(input);
  const response = await post(call, target, {
    type: sendsItems ? LINES_TYPE : JSON_TYPE,
    accept: onItems === undefined ? JSON_TYPE : `${LINES_TYPE}, ${JSON_TYPE}`,
    body,
    signal,
  });
  if (typeOf(response) !== (onItems === undefined ? JSON_TYPE : LINES_TYPE)) throw foreign(response);
  if (onItems === undefined) return decodeOutput(json, await bytesOf(response));
  return new Promise<void>((resolve, reject) => {
    onAbort(signal, () => reject(signal.reason));
    onItems(itemsOf(response, signal, resolve, reject));
  });
}

/** What the client streams, as a body. */
function linesOf(
  items: AsyncIterable<unknown> | Iterable<unknown>,
  over: AbortController,
  clock: Clock,
): ReadableStream {
  if (!canStreamBodies()) {
    const remedy = 'use rpcClient with WebSockets, or a method that takes a list';
    throw new QuorateError('not-supported', `fetch of this platform cannot send a stream; ${remedy}`);
  }
  const sending = new Interruptible();
  const stopped = new ClosedError('the stream');
  const stop = (): void => sending.end(stopped);
  const lines = new LineWriter(clock, stop);
  onAbort(over.signal, stop);
  sendEach(items, sending, (item) => sending.wait(() => lines.write(item))).then(
    () => lines.end(),
    (error: unknown) => error !== stopped && over.abort(error), // a server that has read enough still answers
  );
  return lines.body;
}

/** Others would send the text `[object ReadableStream]`. */
function canStreamBodies(): boolean {
  let isRead = false;
  const init = {
    method: 'POST',
    body: new ReadableStream(),
    get duplex() {
      isRead = true;
      return 'half';
    },
  };
  return !new Request('http://localhost', init).headers.has('content-type') && isRead;
}

/** The items in the answer of a server. */
async function* itemsOf(
  response: Response,
  signal: AbortSignal,
  ended: () => void,
  failed: (error: unknown) => void,
): AsyncGenerator<unknown, void, undefined> {
  let count = 0;
  try {
    for await (const line of new LineReader(response.body, MAX_ITEM_BYTES)) {
      const { result, error, end } = Object(line) as Readonly<Record<string, unknown>>;
      if (error !== undefined) throw readError(error) ?? foreign(response);
      if (end === count) return ended();
      if (end !== undefined) break;
      count++;
      yield result;
    }
    throw new QuorateError('connection-lost', 'the stream broke off', { outcome: 'unknown' });
  } catch (cause) {
    const error = callError(cause, signal);
    failed(error);
    throw error;
  }
}
