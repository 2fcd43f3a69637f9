import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Clock } from '../../../base/core/clock.ts';
import type { QuorateError } from '../../../base/core/errors.ts';
import type { Report } from '../../../base/core/report.ts';
import { BUDGET_BYTES } from '../budget.ts';
import { toPublicError, tooManyCallsError } from '../errors.ts';
import { MessageMemory } from '../memory.ts';
import { OpenCalls } from '../open-calls.ts';
import type { RpcServer } from '../server.ts';
import { parseTimeout } from './fields.ts';
import { GrpcCall, type CallSettings } from './incoming-call.ts';

/** The limits of a server. */
interface CallLimits extends Pick<CallSettings, 'maxMessageBytes' | 'compresses'> {
  readonly maxCalls: number;
}

/** The open calls of a gRPC server, with their deadlines and buffered bytes. */
export class GrpcServerCalls {
  readonly #open: OpenCalls<GrpcCall>;
  readonly #settings: CallSettings;
  readonly #maxCalls: number;
  /**
   * The number of running handlers, which is also limited to `maxCalls`. A handler can outlive its cancelled call, so a
   * client that cancels immediately could otherwise start any number of handlers.
   */
  #running = 0;

  constructor({ maxCalls, ...settings }: CallLimits, clock: Clock, report: Report, budgetBytes = BUDGET_BYTES) {
    const maxBytes = Math.max(budgetBytes, 4 * settings.maxMessageBytes);
    this.#open = new OpenCalls(clock);
    this.#maxCalls = maxCalls;
    this.#settings = { ...settings, report, memory: new MessageMemory(clock, maxBytes) };
  }

  get size(): number {
    return this.#open.size;
  }

  /** Handles the call that arrives on an HTTP/2 stream. */
  accept(
    stream: ServerHttp2Stream,
    fields: IncomingHttpHeaders,
    from: string,
    server: RpcServer,
    remoteAddress?: string,
  ): void {
    const call = new GrpcCall(stream, fields, from, server, this.#settings);
    call.remoteAddress = remoteAddress;
    stream.on('close', () => {
      this.#open.delete(call);
      call.onDisconnect();
      this.#settings.memory.sending.release(call); // a pending write may never complete, so free its memory here
    });
    try {
      if (this.#open.size >= this.#maxCalls || this.#running >= this.#maxCalls) throw tooManyCallsError(this.#maxCalls);
      call.timeoutMs = parseTimeout(fields['grpc-timeout']);
      call.deadline = this.#open.clock.now() + call.timeoutMs;
    } catch (error) {
      return call.end(toPublicError(error));
    } finally {
      this.#open.add(call);
    }
    this.#running++;
    void call.answer().then(() => this.#running--);
  }

  /** Ends all open calls, even if their handlers are still running. */
  close(reason: QuorateError): void {
    this.#open.close((call) => call.end(reason));
  }
}
