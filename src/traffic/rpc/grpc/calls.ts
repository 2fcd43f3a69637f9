import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Clock } from '../../../base/core/clock.js';
import type { QuorateError } from '../../../base/core/errors.js';
import { Deadlines } from '../../../base/waiting/index.js';
import { RequestError } from '../../../io/requests/request.js';
import { toldOf } from '../http/wire.js';
import type { RpcServer } from '../server.js';
import { parseTimeout } from './fields.js';
import { IncomingCall, type CallSettings } from './incoming-call.js';

/** The limits of a server. */
export interface CallLimits extends Omit<CallSettings, 'hold'> {
  readonly maxCalls: number;
}

/** How many bytes of all calls together may wait to be read or sent, unless four of the largest message need more. */
const MAX_HELD_BYTES = 256 << 20;

/** The open calls of a gRPC server, with their deadlines and buffered bytes. */
export class Calls {
  readonly #open = new Set<IncomingCall>();
  readonly #clock: Clock;
  readonly #deadlines: Deadlines<IncomingCall>;
  readonly #settings: CallSettings;
  readonly #maxCalls: number;
  #heldBytes = 0;
  /** Calls whose handlers have not ended. A client that cancels at once could else begin any number. */
  #running = 0;

  constructor({ maxCalls, ...settings }: CallLimits, clock: Clock) {
    const maxHeldBytes = Math.max(MAX_HELD_BYTES, 4 * settings.maxMessageBytes);
    this.#clock = clock;
    this.#maxCalls = maxCalls;
    this.#settings = { ...settings, hold: (bytes) => (this.#heldBytes += bytes) <= maxHeldBytes };
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#open.size,
      isOpen: (call) => this.#open.has(call),
      expire: (call) => call.expire(),
    });
  }

  get size(): number {
    return this.#open.size;
  }

  /** Handles the call that arrives on an HTTP/2 stream. */
  take(stream: ServerHttp2Stream, fields: IncomingHttpHeaders, from: string, server: RpcServer): void {
    const call = new IncomingCall(stream, fields, from, this.#settings);
    this.#open.add(call);
    stream.on('close', () => {
      this.#open.delete(call);
      call.closed();
    });
    try {
      if (this.#open.size > this.#maxCalls || this.#running >= this.#maxCalls) throw tooMany(this.#maxCalls);
      call.timeoutMs = parseTimeout(fields['grpc-timeout']);
    } catch (error) {
      return call.end(toldOf(error));
    }
    const deadline = this.#clock.now() + call.timeoutMs;
    if (deadline < Infinity) this.#deadlines.add(call, deadline);
    this.#running++;
    void call.answer(server, deadline).then(() => this.#running--);
  }

  /** Ends all open calls, even if their handlers are still running. */
  close(reason: QuorateError): void {
    this.#deadlines.close();
    for (const call of this.#open) call.end(reason);
  }
}

function tooMany(maxCalls: number): QuorateError {
  return new RequestError(
    'overloaded',
    `the server has ${maxCalls} open calls; try again later, or raise its maxCalls`,
  );
}
