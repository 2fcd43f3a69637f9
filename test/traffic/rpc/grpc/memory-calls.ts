import { Duplex } from 'node:stream';
import type { Clock } from '../../../../src/entries/core.ts';
import * as rpc from '../../../../src/entries/rpc.ts';
import { envelope } from '../../../../src/traffic/rpc/envelopes.ts';
import type { ServedCall } from '../../../../src/traffic/rpc/call-context.ts';
import { GrpcServerCalls } from '../../../../src/traffic/rpc/grpc/calls.ts';

/** The server's memory budget fits four messages of this size in each direction. */
export const LARGE = 200_000;

const sized = { input: rpc.type<number>(), output: rpc.type<string>() };
const service = rpc.defineService('s', {
  get: rpc.method(sized),
  list: rpc.method(sized),
  watch: rpc.method({ ...sized, stream: 'server' }),
  chat: rpc.method({ ...sized, stream: 'both' }),
});
const text = (bytes: number): string => 'x'.repeat(Math.max(bytes - 2, 0));
const request = (answerBytes: number, bytes: number) => envelope(0, Buffer.from(String(answerBytes).padEnd(bytes)));
const LARGE_REQUEST = request(1, LARGE);

/** An HTTP/2 stream whose client reads only when the test says so. */
class MemoryStream extends Duplex {
  session: object | undefined;
  headersSent = false;
  status: string | undefined;
  writtenBytes = 0;
  /** Consumes one chunk of the response. */
  readPiece = (): void => {};
  #reads = false;
  #sentBytes = 0;

  /** Sends a request padded to `bytes` that asks for a response of `answerBytes`. */
  send(answerBytes: number, bytes = 0): this {
    const whole = request(answerBytes, bytes);
    for (const chunk of [whole.subarray(0, -1), whole.subarray(-1)]) this.push(chunk);
    return this;
  }

  sendAll(answerBytes: number, bytes = 0): this {
    this.send(answerBytes, bytes).push(null);
    return this;
  }

  /** Sends the next bytes of a large request. */
  sendPart(bytes: number): this {
    this.push(LARGE_REQUEST.subarray(this.#sentBytes, (this.#sentBytes += bytes)));
    return this;
  }

  readAll(): this {
    this.#reads = true;
    this.readPiece();
    return this;
  }

  respond(fields: Record<string, string>): void {
    this.headersSent = true;
    this.sendTrailers(fields);
  }

  sendTrailers(fields: Record<string, string>): void {
    this.status = fields['grpc-status'];
  }

  close(): void {
    this.destroy();
  }

  override _read(): void {}

  override _write(chunk: Buffer, _: unknown, done: () => void): void {
    this.writtenBytes += chunk.length;
    if (this.#reads) done();
    else this.readPiece = done;
  }

  override _final(done: () => void): void {
    this.emit('wantTrailers');
    done();
  }
}

/** The calls of a gRPC server, without sockets. */
export class MemoryCalls {
  readonly codes: string[] = [];
  readonly errors: unknown[] = [];
  readonly calls: GrpcServerCalls;
  handled = 0;
  readonly #server: rpc.RpcServer;
  readonly #sessions: Record<string, object> = {};

  constructor(clock: Clock) {
    const handlers = rpc.implement(service, {
      get: (bytes) => (this.handled++, text(bytes)),
      async list(bytes, context) {
        await (context as ServedCall).reserveMemory(bytes);
        return text(bytes);
      },
      watch: (bytes) => [bytes, bytes, bytes].map(text),
      async *chat(sizes, context) {
        rpc.sendHeaders(context);
        for await (const bytes of sizes) yield text(bytes);
      },
    });
    const middleware = [rpc.logging(({ code }) => this.codes.push(code))];
    const limits = { maxCalls: 10_000, maxMessageBytes: LARGE, compresses: false };
    this.#server = rpc.rpcServer({ services: [handlers], middleware, clock });
    this.calls = new GrpcServerCalls(
      { ...limits, callMemory: this.#server.memory },
      clock,
      (error) => this.errors.push(error),
      0,
    );
  }

  /** Opens a call on the named connection, or on a new connection. */
  open(method: string, connection?: string, more = {}): MemoryStream {
    const stream = new MemoryStream().on('error', () => {});
    stream.session = connection === undefined ? {} : (this.#sessions[connection] ??= {});
    const fields = { ':path': `/s/${method}`, 'content-type': 'application/grpc+json', ...more };
    this.calls.accept(stream as never, fields, 'ann', this.#server);
    return stream;
  }
}
