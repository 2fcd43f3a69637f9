import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { Cancel, Clock } from '../../../core/clock.ts';
import type { QuorateError } from '../../../core/errors.ts';
import type { Report } from '../../../core/report.ts';
import { BUDGET_BYTES } from '../budget.ts';
import { CallLimit } from '../call-limit.ts';
import type { CallMemory } from '../call-memory.ts';
import { toPublicError } from '../errors.ts';
import { MessageMemory } from '../memory.ts';
import { OpenCalls } from '../open-calls.ts';
import type { RpcServer } from '../server.ts';
import { parseTimeout } from './fields.ts';
import { GrpcCall, type CallSettings } from './incoming-call.ts';

/** The limits of a server. */
interface CallLimits extends Pick<CallSettings, 'maxMessageBytes' | 'compresses'> {
  readonly maxCalls: number | undefined;
  readonly callMemory: CallMemory;
}

/** The estimated memory of an open call, with its HTTP/2 stream, but without its input. */
const CALL_BYTES = { single: 8 << 10, stream: 12 << 10 };

/** The open calls of a gRPC server, with their deadlines and buffered bytes. */
export class GrpcServerCalls {
  readonly #open: OpenCalls<GrpcCall>;
  readonly #settings: CallSettings;
  readonly #limit: CallLimit;

  constructor(
    { maxCalls, callMemory, ...settings }: CallLimits,
    clock: Clock,
    report: Report,
    budgetBytes = BUDGET_BYTES,
  ) {
    const maxBytes = Math.max(budgetBytes, 4 * settings.maxMessageBytes);
    this.#open = new OpenCalls(clock);
    this.#limit = new CallLimit(maxCalls, callMemory, CALL_BYTES);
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
    let leave: Cancel | undefined;
    // A call counts until its stream has closed and its handler has ended. Otherwise a client that cancels immediately
    // could start any number of handlers.
    let openParts = 2;
    const endPart = (): void => void (--openParts === 0 && leave?.());
    stream.on('close', () => {
      endPart();
      this.#open.delete(call);
      call.onDisconnect();
      this.#settings.memory.sending.release(call); // a pending write may never complete, so free its memory here
    });
    try {
      call.timeoutMs = parseTimeout(fields['grpc-timeout']);
      call.deadline = this.#open.clock.now() + call.timeoutMs;
      leave = this.#limit.enter((server.routes.get(call.path)?.stream ?? 'none') !== 'none');
    } catch (error) {
      return call.end(toPublicError(error));
    } finally {
      this.#open.add(call);
    }
    void call.answer().then(endPart);
  }

  /** Ends all open calls, even if their handlers are still running. */
  close(reason: QuorateError): void {
    this.#open.close((call) => call.end(reason));
  }
}
