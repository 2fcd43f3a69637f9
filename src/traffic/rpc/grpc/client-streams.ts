import type { Cancel, Clock } from '../../../base/core/clock.js';
import { OverloadedError } from '../../../base/core/errors.js';
import { systemClock } from '../../../base/core/system.js';
import { Deadlines, holdProcess } from '../../../base/waiting/index.js';
import type { Attempt } from '../attempts.js';
import { withMetadata } from '../header-metadata.js';
import type { GrpcSettings } from './client-options.js';
import { ClientStream, type StreamOwner, type Target } from './client-stream.js';
import type { Connections } from './connections.js';
import { ENCODINGS } from './messages.js';
import { OutgoingItems } from './outgoing-items.js';

/** The open attempts of a client, with their deadlines. Each keeps the process alive. */
export class ClientStreams implements StreamOwner {
  readonly settings: GrpcSettings;
  readonly clock: Clock;
  readonly #connections: Connections;
  /** With what lets the process end again. */
  readonly #open = new Map<ClientStream, Cancel>();
  readonly #deadlines: Deadlines<ClientStream>;

  constructor(connections: Connections, settings: GrpcSettings, clock: Clock) {
    this.settings = settings;
    this.clock = clock;
    this.#connections = connections;
    this.#deadlines = new Deadlines({
      clock,
      count: () => this.#open.size,
      isOpen: (stream) => this.#open.has(stream),
      expire: (stream) => stream.expire(),
    });
  }

  get size(): number {
    return this.#open.size;
  }

  /** Sends an attempt, and resolves with its output. @throws synchronously if the attempt cannot be sent */
  request(attempt: Attempt, target: Target): Promise<unknown> {
    const { to, input, call, signal } = attempt;
    const { maxCalls, authority, compresses } = this.settings;
    signal?.throwIfAborted();
    if (this.#open.size >= maxCalls) throw new OverloadedError('the gRPC client', `${maxCalls} open calls (maxCalls)`);
    const fields = withMetadata(headOf(target, authority?.text ?? to), call.metadata);
    if (compresses) fields['grpc-encoding'] = 'gzip';
    const body = input instanceof OutgoingItems ? input : encodeInput(target, input);
    const connection = this.#connections.to(to);
    const stream = new ClientStream({ attempt, target, fields, body, connection }, this);
    this.#open.set(stream, holdProcess(systemClock)); // the sockets are real, whatever the clock is
    if (stream.deadline < Infinity) this.#deadlines.add(stream, stream.deadline);
    connection.add(stream);
    return stream.output;
  }

  release(stream: ClientStream): void {
    this.#open.get(stream)!();
    this.#open.delete(stream);
  }

  /** Stops the timer. */
  close(): void {
    this.#deadlines.close();
  }
}

function headOf({ path, contentType }: Target, authority: string): Record<string, string> {
  return {
    ':method': 'POST',
    ':path': `/${path}`,
    ':authority': authority,
    'content-type': contentType,
    te: 'trailers',
    'grpc-accept-encoding': ENCODINGS,
    'user-agent': 'grpc-node-quorate',
  };
}

/** An input or an item as bytes. In Protobuf, none is the empty message. */
export function encodeInput({ codecs }: Target, value: unknown): Uint8Array {
  return codecs.input.encode(value ?? (codecs.path === undefined ? null : {}));
}
