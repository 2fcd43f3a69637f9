import type { Clock } from '../../core/index.js';
import type { Fetch } from '../../http/index.js';
import { COMMON_CODECS } from '../codecs.js';
import type { OutgoingCall } from '../outgoing-call.js';
import { foreign, readError } from './errors.js';
import { MAX_TIMEOUT, TIMEOUT, typeOf } from './headers.js';

/** Where the calls of a client go. */
export interface Target {
  readonly fetch: Fetch;
  readonly prefix: string;
  readonly clock: Clock;
}

/** What a request has besides the call. */
export interface Post {
  /** The content type of the body. */
  readonly type: string;
  readonly accept: string;
  readonly body: Uint8Array | ReadableStream | undefined;
  readonly signal: AbortSignal;
}

/** Sends a call. @throws what the server answers in place of an output */
export async function post(call: OutgoingCall, { fetch, prefix }: Target, request: Post): Promise<Response> {
  const { service, method, metadata, timeoutMs, idempotent } = call;
  const { type, accept, body, signal } = request;
  const init: RequestInit & { readonly duplex?: 'half' } = {
    method: idempotent ? 'PUT' : 'POST',
    headers: {
      ...metadata,
      accept,
      'content-type': type,
      ...(timeoutMs <= MAX_TIMEOUT && { [TIMEOUT]: String(Math.ceil(timeoutMs)) }),
    },
    signal,
    ...(body !== undefined && { body: body as BodyInit }),
    ...(body instanceof ReadableStream && { duplex: 'half' }),
  };
  const response = await fetch(`${prefix}/${service}/${method}`, init);
  if (response.ok) return response;
  const codec = COMMON_CODECS.get(typeOf(response) ?? '');
  throw (codec && readError(codec.decode(await bytesOf(response)))) ?? foreign(response);
}

/** The whole body. */
export async function bytesOf(response: Response): Promise<Uint8Array> {
  return new Uint8Array(await response.arrayBuffer());
}
