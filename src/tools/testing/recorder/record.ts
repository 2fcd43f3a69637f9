/**
 * Records the traffic of a node's transport, so that it can be replayed later. In a `send` event, `taken` says whether
 * the transport accepted the message. A final `cut` line marks a truncated recording.
 */
import type { Clock } from '../../../core/clock.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import {
  trySend,
  type Channel,
  type ChannelListener,
  type ChannelOptions,
  type ChannelSupport,
  type DropReason,
  type LocalEnd,
  type SendQueue,
  type Transport,
  type TransportStatus,
} from '../../../core/transport.ts';
import { formatEvent, formatHeader, parseRecording, type RecordedEvent, type Recording } from './recording.ts';

/** Options of a {@link RecordingTransport}. */
export interface RecordingOptions {
  /** The clock for the times of events, which count from the creation of the recorder. @defaultValue `systemClock` */
  readonly clock?: Clock;
  /**
   * The maximum number of events. Recording stops at the limit, because a replay needs the first events.
   * @defaultValue 100000
   */
  readonly maxEvents?: number;
  /**
   * The maximum total length of the recorded lines, in characters.
   * @defaultValue 64 × 2^20 characters, which a test can safely hold in memory
   */
  readonly maxCharacters?: number;
}

/**
 * Wraps a transport and records its traffic. Give it to a node instead of the transport. Each message is serialized at
 * once, so later changes to the object do not affect the recording. Not for production: it keeps the JSON text of every
 * message in memory.
 *
 * Bytes are written as `{"$bytes": base64}`. At `maxEvents` or `maxCharacters`, recording stops and `cut` becomes true.
 */
export class RecordingTransport implements Transport {
  readonly id: NodeId;
  readonly #inner: Transport;
  readonly #clock: Clock;
  readonly #startedAt: number;
  readonly #maxEvents: number;
  readonly #maxCharacters: number;
  readonly #channels = new Map<string, Channel>();
  readonly #lines: string[] = [];
  #characters = 0;
  #isTruncated = false;

  /** @throws InvalidOptionError */
  constructor(transport: Transport, options: RecordingOptions = {}) {
    checkOptionKeys('RecordingTransport', options, 'clock maxEvents maxCharacters');
    this.id = transport.id;
    this.#inner = transport;
    this.#clock = options.clock ?? systemClock;
    this.#startedAt = this.#clock.now();
    this.#maxEvents = checkNumber('maxEvents', options.maxEvents ?? 100_000, { min: 1 });
    this.#maxCharacters = checkNumber('maxCharacters', options.maxCharacters ?? 64 * 1024 * 1024, { min: 1 });
  }

  /** Returns the events recorded so far. */
  recording(): Recording {
    return parseRecording(this.toText());
  }

  /** Returns the events recorded so far, as JSON lines. */
  toText(): string {
    const lines = [formatHeader(this.id), ...this.#lines, ...(this.#isTruncated ? ['{"type":"cut"}'] : [])];
    return `${lines.join('\n')}\n`;
  }

  channel(name: string, options?: ChannelOptions): Channel {
    const existing = this.#channels.get(name);
    if (existing !== undefined) return existing;
    const record = (event: NewEvent): void => this.#record(event);
    const channel = new RecordingChannel(this.#inner.channel(name, options), record);
    this.#channels.set(name, channel);
    return channel;
  }

  setAddress(id: NodeId, address: string | null): void {
    this.#inner.setAddress(id, address);
  }

  status(): TransportStatus {
    return this.#inner.status();
  }

  close(): Promise<void> {
    return this.#inner.close();
  }

  /** Closes the wrapped transport: for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #record(event: NewEvent): void {
    if (this.#isTruncated) return;
    const line = formatEvent({ at: this.#clock.now() - this.#startedAt, ...event });
    this.#characters += line.length;
    this.#isTruncated = this.#lines.length >= this.#maxEvents || this.#characters > this.#maxCharacters;
    if (!this.#isTruncated) this.#lines.push(line);
  }
}

type NewEvent = RecordedEvent extends infer Event ? (Event extends RecordedEvent ? Omit<Event, 'at'> : never) : never;

class RecordingChannel implements Channel {
  readonly #inner: Channel;
  readonly #record: (event: NewEvent) => void;

  constructor(inner: Channel, record: (event: NewEvent) => void) {
    this.#inner = inner;
    this.#record = record;
  }

  get name(): string {
    return this.#inner.name;
  }

  get supports(): ChannelSupport {
    return this.#inner.supports;
  }

  send(to: NodeId, message: unknown): boolean {
    return this.trySend(to, message) === null;
  }

  trySend(to: NodeId, message: unknown): DropReason | null {
    const dropped = trySend(this.#inner, to, message);
    this.#record({ type: 'send', channel: this.name, peer: to, message, taken: dropped === null });
    return dropped;
  }

  maxBytesTo(to: NodeId): number | undefined {
    return this.#inner.maxBytesTo === undefined ? this.supports.maxBytes : this.#inner.maxBytesTo(to);
  }

  advisedBytesTo(to: NodeId): number | undefined {
    return this.#inner.advisedBytesTo?.(to);
  }

  sendQueueTo(to: NodeId): SendQueue | null | undefined {
    return this.#inner.sendQueueTo?.(to);
  }

  localEnd(): LocalEnd | undefined {
    return this.#inner.localEnd?.();
  }

  listen(listener: ChannelListener): () => void {
    const channel = this.name;
    return this.#inner.listen({
      message: (from, message) => {
        this.#record({ type: 'receive', channel, peer: from, message });
        listener.message(from, message);
      },
      peer: (id, up) => {
        this.#record({ type: 'peer', channel, peer: id, up });
        listener.peer?.(id, up);
      },
      ...(listener.timedOut !== undefined && { timedOut: (id: NodeId) => listener.timedOut!(id) }),
    });
  }
}
