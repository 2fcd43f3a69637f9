import { TimeoutError, type QuorateError } from '../../../../base/core/errors.js';
import { onAbort, onDeadline, unlessAborted } from '../../../../base/waiting/index.js';
import type { ArrivedCall, Deliver, ServedStreams } from '../../call-context.js';
import type { MethodCodecs } from '../../codecs.js';
import { cancelled } from '../../errors.js';
import { metadataOf } from '../../header-metadata.js';
import type { AnswerMetadata, Metadata } from '../../metadata.js';
import type { Route } from '../../routes.js';
import type { RpcServer } from '../../server.js';
import { recordRefusal } from '../serving.js';
import type { Uploads } from '../uploads.js';
import { parseTimeout } from '../wire.js';
import { CONNECT_TIMEOUT } from './wire.js';

/** What the calls of an `httpHandler` share. */
export interface ConnectSettings {
  readonly server: RpcServer;
  readonly prefix: string;
  readonly maxBodyBytes: number;
  readonly uploads: Uploads;
  readonly challenge: string;
  /** What the client is told of an error. Reports those that are the fault of the program. */
  readonly tell: (error: unknown, request: Request) => QuorateError;
}

/** What a request asks for. */
export interface Target {
  /** `service/method` as the caller named it. */
  readonly path: string;
  readonly route: Route;
  readonly codecs: MethodCodecs;
  /** The content type of the answer. */
  readonly type: string;
}

/** One call of Connect. It ends at its deadline and when its caller leaves, whatever its handler does. */
export class ConnectCall implements ArrivedCall {
  readonly from = 'http';
  readonly metadata: Metadata;
  readonly caller = new AbortController();
  readonly answerMetadata: AnswerMetadata = { headers: {}, trailers: {} };
  timeoutMs = Infinity;
  streams?: ServedStreams;
  readonly #request: Request;
  readonly #server: RpcServer;
  readonly #path: string;
  #hasBegun = false;

  constructor(request: Request, server: RpcServer, path: string) {
    this.metadata = metadataOf(Object.fromEntries(request.headers));
    this.metadata['host'] = request.headers.get('host') ?? new URL(request.url).host;
    this.#request = request;
    this.#server = server;
    this.#path = path;
  }

  /** Reads the input, and has the server answer. Resolves with what `write` makes of the output. */
  async answer<Written>(read: () => unknown, write: (output: unknown) => Written): Promise<Written> {
    try {
      return await this.#answer(read, write);
    } catch (error) {
      if (!this.#hasBegun) recordRefusal(this.#server, this.#path, this.#request, error);
      throw error;
    }
  }

  async #answer<Written>(read: () => unknown, write: (output: unknown) => Written): Promise<Written> {
    const [{ clock }, { headers, signal: left }, { signal }] = [this.#server, this.#request, this.caller];
    const timeoutMs = parseTimeout(headers.get(CONNECT_TIMEOUT), CONNECT_TIMEOUT);
    const deadline = clock.now() + timeoutMs;
    const deliver: Deliver = (output, _, context) => {
      if (signal.aborted) throw context.givenUp();
      return write(output);
    };
    const run = async (): Promise<Written> => {
      const input = await read();
      this.timeoutMs = deadline - clock.now();
      if (this.timeoutMs <= 0) this.#expire(timeoutMs);
      if (left.aborted) this.cancel();
      signal.throwIfAborted();
      this.#hasBegun = true;
      return this.#server.answerBy(deliver, this.#path, input, this) as Written;
    };
    const unwatch = onAbort(left, () => this.cancel());
    const stopTimer = timeoutMs < Infinity ? onDeadline(clock, timeoutMs, () => this.#expire(timeoutMs)) : undefined;
    try {
      return await unlessAborted(run(), signal);
    } finally {
      unwatch();
      stopTimer?.();
    }
  }

  /** The caller has left. */
  cancel(): void {
    this.caller.abort(cancelled());
  }

  #expire(timeoutMs: number): void {
    this.caller.abort(new TimeoutError(this.#path, timeoutMs, { outcome: this.#hasBegun ? 'unknown' : 'failed' }));
  }
}
