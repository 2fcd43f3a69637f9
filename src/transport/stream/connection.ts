/**
 * One connection between two nodes, over TCP or WebSocket. It starts with a handshake, in which each side identifies
 * itself with a hello frame. After that it is open, and carries messages. The first byte of each frame is a channel
 * number, or 0 for a control frame. With a secret, the frames of an open connection travel inside encrypted records.
 */
import type { Cancel } from '../../core/clock.ts';
import { inMicrotask } from '../../core/microtask.ts';
import type { NodeId } from '../../core/node-id.ts';
import { systemClock } from '../../core/system.ts';
import { reportDrain, type DropReason, type SendQueue } from '../../core/transport.ts';
import { onDeadline } from '../../core/waiting/index.ts';
import { FlowWindow } from '../flow-window.ts';
import { isChannelName } from '../port.ts';
import type { ByteStream } from './byte-stream.ts';
import type { InboundChannel } from './channel-numbers.ts';
import type { Cipher } from './cipher.ts';
import { CONTROL, FrameParser, LENGTH_BYTES } from './frame.ts';
import { Handshake, type LocalIdentity } from './handshake.ts';
import { encodeRefusal, MAX_HELLO_BYTES, RECEIPTS_FEATURE, type Hello } from './hello.ts';
import { Liveness } from './liveness.ts';
import { encodeChannelName, Outbox, type OutboundChannel } from './outbox.ts';
import { ConnectionRefusedError, type RefusalReason } from './refusal.ts';
import type { SendBuffer } from './send-buffer.ts';
import type { Ticker } from './ticker.ts';

/**
 * Flush after this many messages without waiting for the end of the turn, so that the peer can start on them. If all
 * were sent together, client and server would alternate, each idle half of the time.
 */
const EARLY_FLUSH_MESSAGES = 32;
/**
 * After receiving this many bytes without sending anything, this side sends a keep-alive unasked. On a slow link, the
 * peer's ping is queued behind the peer's data, and might arrive too late.
 */
const MAX_UNANSWERED_BYTES = 4096;

/** The part of `maxQueuedBytes` that bulk data may fill. The rest stays free for the other channels. */
const BULK_SHARE = 7 / 8;

/**
 * The bodies of the keep-alive frames. A control frame normally starts with the number of the channel
 * that it names. These start with 0, which no channel uses.
 */
const PONG = Uint8Array.of(0);
const PING = Uint8Array.of(0, 0);

/** The bodies of the frames of a {@link FlowWindow}. */
const RECEIPT_REQUEST = Uint8Array.of(0, 1);
const RECEIPT = Uint8Array.of(0, 2);

/** The channel name that a node announces as the last frame of a connection that it abandons while it keeps running. */
const ABANDONED = 'quorate.abandoned';

/** The errors with which the operating system gives up on a connection that gets no answer. */
const TIMEOUT_CODES = ['ETIMEDOUT', 'EHOSTUNREACH', 'ENETUNREACH'];

/**
 * Why an open connection ended. `timeout`: one side stopped waiting for the other, so both may still run. `closed`: any
 * other end, as when a process exits. `unknown`: the peer closed it, and its notice of a timeout may have been lost.
 */
export type LossCause = 'timeout' | 'closed' | 'unknown';

/** The first two bytes of a TLS alert or handshake record, in any TLS version. */
const TLS_RECORDS = [0x1503, 0x1603];

/** The transport callbacks of a {@link Connection}. */
export interface ConnectionOwner {
  /** The shared timer for liveness checks on open connections. */
  readonly ticker: Ticker;
  /**
   * Called when a dialed connection becomes writable, and after each pong before the handshake. Send a hello or a ping.
   */
  connected(connection: Connection): void;
  /** Called with each frame that arrives before `open`. Respond with `sendControl`, `open` or `refuse`. */
  handshakeFrame(connection: Connection, body: Uint8Array): void;
  /** Called with each incoming message. */
  message(connection: Connection, channel: InboundChannel, body: Uint8Array): void;
  /** Called when {@link Connection.isSilent} changes. */
  livenessChanged(connection: Connection): void;
  /** Called exactly once, as the last event. `refusal` is set if this side refused the connection. */
  ended(connection: Connection, refusal: ConnectionRefusedError | null): void;
}

/** The state of an encrypted connection. */
interface Encryption {
  readonly cipher: Cipher;
  /** Parses the frames in the decrypted records. */
  readonly parser: FrameParser;
  hasReceivedRecord: boolean;
}

/** Limits of a {@link Connection}. */
export interface ConnectionLimits {
  readonly maxFrameBytes: number;
  readonly maxQueuedBytes: number;
  readonly handshakeTimeoutMs: number;
  readonly answeredTimeoutMs: number | null;
  readonly closeGraceMs: number;
  readonly silenceTimeoutMs: number;
}

/**
 * Sends and receives frames over a byte stream. Frames sent in the same turn share one write. At most one write is in
 * flight; meanwhile new frames collect in an {@link Outbox}.
 */
export class Connection {
  /** The node that this side dialed; `null` for an incoming connection. */
  readonly dialedId: NodeId | null;
  /** The peer's hello; `null` until the connection is open. */
  hello: Hello | null = null;
  /** The handshake, until the connection is open. */
  readonly handshake: Handshake;
  /** Whether the remote machine is known to have accepted this side's dial. */
  wasAnswered = false;
  /** Whether the stream ever became writable, even if the handshake did not finish. */
  wasConnected = false;
  /** Whether this side has dialed and sent its hello. */
  hasSentHello = false;
  /** The number of pongs received before the connection was open. */
  pongCount = 0;
  /** When the connection was dialed or accepted, in monotonic milliseconds. */
  readonly startedAt = performance.now();
  /** When the handshake last made progress or a pong arrived, in monotonic milliseconds. */
  heardAt = this.startedAt;
  /** When the connection opened, in monotonic milliseconds. */
  openedAt = 0;
  /** The peer's address and, if known, its id. For logs and error messages. */
  remote: string;
  ended = false;
  /** The error that broke the stream; `null` after a clean close. */
  error: Error | null = null;
  /** Why the connection ended, once it has. */
  lossCause: LossCause = 'closed';
  /** Resolves when the stream is closed, which may be later than the end of the connection. */
  readonly closed: Promise<void>;
  readonly stream: ByteStream;
  declare watchers?: NonNullable<SendQueue['watchers']>;
  readonly #owner: ConnectionOwner;
  readonly #limits: ConnectionLimits;
  /** Parses the bytes of the stream: frames, or on an encrypted connection records. */
  readonly #parser: FrameParser;
  /** `null` if the connection is not open, or has no encryption of its own. */
  #encryption: Encryption | null = null;
  #streamClosed = false;
  #cancelDeadline: Cancel | undefined;
  readonly #outbox = new Outbox();
  /** `null` until the connection is open, and if the peer sends no receipts. */
  #window: FlowWindow | null = null;
  /** The buffers of the write in flight. */
  #writing: readonly SendBuffer[] | null = null;
  #flushScheduled = false;
  /** How many messages wait for a write. */
  #queuedMessages = 0;
  /** The bytes received since the last write. */
  #unansweredBytes = 0;
  /** `null` until the connection is open. */
  #liveness: Liveness | null = null;
  readonly #inbound: (InboundChannel | undefined)[] = [];

  constructor(
    stream: ByteStream,
    dialedId: NodeId | null,
    localOptions: LocalIdentity & ConnectionLimits,
    owner: ConnectionOwner,
  ) {
    this.stream = stream;
    this.dialedId = dialedId;
    this.handshake = new Handshake(localOptions, dialedId, () => stream.certificate, stream);
    this.#owner = owner;
    this.#limits = localOptions;
    this.remote = dialedId ?? stream.remote;
    this.#parser = new FrameParser(MAX_HELLO_BYTES, {
      frame: (bytes) => (this.#encryption === null ? this.#onFrame(bytes) : this.#onRecord(this.#encryption, bytes)),
      badLength: (length) => this.#badLength(length),
    });
    this.#setDeadline();
    this.closed = new Promise((resolve) => {
      stream.begin({
        connected: () => {
          this.wasConnected = true;
          this.#onProgress();
          owner.connected(this);
        },
        progressed: () => this.#onProgress(),
        data: (chunk, isBorrowed) => {
          this.#parser.push(chunk, isBorrowed);
          const isMidFrame = this.#parser.bufferedBytes > 0 || (this.#encryption?.parser.bufferedBytes ?? 0) > 0;
          this.#liveness?.received(isMidFrame || this.#unansweredBytes > MAX_UNANSWERED_BYTES);
          this.#unansweredBytes += chunk.length;
          // A sender that waits in `drained` sends nothing more, but still depends on the peer.
          if (this.watchers?.size) this.#liveness?.sent();
        },
        partialData: () => this.#liveness?.received(true),
        closed: (error, refusal) => {
          this.#streamClosed = true;
          // If this side ended the connection, the error only describes the abort.
          if (refusal === undefined && !this.ended) this.error = error ?? this.#hangUpError();
          if (this.lossCause === 'closed') this.lossCause = this.#causeOfClose(error);
          this.#markEnded(refusal === undefined ? null : this.#refusal(refusal.reason, refusal.detail, error));
          resolve();
        },
      });
    });
  }

  /** Bytes that were accepted for sending and have not been handed to the system. */
  get queuedBytes(): number {
    return this.#outbox.queuedBytes;
  }

  /** Whether the traffic is encrypted, by the secret or by TLS. */
  get isEncrypted(): boolean {
    return this.#encryption !== null || this.stream.isTls;
  }

  /** Whether the peer has sent nothing for a while, although this side has sent data. */
  get isSilent(): boolean {
    return this.#liveness?.isSilent === true;
  }

  /** Whether nothing has arrived since this side last sent a message or a ping. */
  get awaitsAnswer(): boolean {
    return this.#liveness?.awaitsAnswer === true;
  }

  /** Pings the peer, even before the connection is open. */
  ping(): void {
    if (this.#liveness === null) this.#sendKeepAlive(true);
    else this.#liveness.ping();
  }

  /** Starts the handshake of a dialed connection. */
  sendHello(): void {
    this.hasSentHello = true;
    this.sendControl(this.handshake.start(this.dialedId!));
  }

  /** Sends a frame of the handshake. */
  sendControl(body: Uint8Array): void {
    if (this.ended) return;
    this.#outbox.addControl(body);
    this.#scheduleFlush();
  }

  /** Completes the handshake with the peer's hello. Messages and full-size frames are accepted from now on. */
  open(hello: Hello, now: number): void {
    this.hello = hello;
    this.openedAt = now;
    this.remote = `${hello.id} at ${this.remote}`;
    const cipher = this.handshake.createCipher();
    this.#parser.maxFrameBytes = cipher?.maxRecordBytes ?? this.#limits.maxFrameBytes;
    if (cipher !== null) this.#startEncrypting(cipher);
    if (hello.features.includes(RECEIPTS_FEATURE)) {
      this.#window = new FlowWindow();
      this.#requestReceipt(this.#window); // measures the round trip of the idle link
    }
    this.#cancelDeadline?.();
    const { silenceTimeoutMs } = this.#limits;
    this.#liveness = new Liveness(this.#owner.ticker, silenceTimeoutMs, {
      sendKeepAlive: (isPing) => this.#sendKeepAlive(isPing),
      changed: () => this.#owner.livenessChanged(this),
      lost: (silentMs) => this.abandon(`it sent nothing for ${silentMs} ms, not even an answer to a ping`),
    });
  }

  /** The largest message that both sides accept, in bytes; `null` until the connection is open. */
  get maxMessageBytes(): number | null {
    return this.hello === null ? null : Math.min(this.#limits.maxFrameBytes, this.hello.maxFrameBytes) - 1;
  }

  /** Queues a copy of an encoded message. Returns the reason if it was dropped, otherwise `null`. */
  send(channel: OutboundChannel, body: Uint8Array): DropReason | null {
    const { maxMessageBytes, queuedBytes } = this;
    if (this.ended || maxMessageBytes === null) return 'unreachable';
    if (body.length > maxMessageBytes) return 'too-large';
    const { maxQueuedBytes } = this.#limits;
    if (queuedBytes + body.length + LENGTH_BYTES + 1 > maxQueuedBytes) return 'queue-full';
    // A message that exceeds the share by itself gets in when the queue is nearly empty.
    const isOverShare = queuedBytes + body.length > Math.max(BULK_SHARE * maxQueuedBytes, maxMessageBytes + 256);
    if (isOverShare && this.#outbox.isBulk(channel, body)) return 'queue-full';
    this.#outbox.add(channel, body);
    this.#liveness?.sent();
    if (++this.#queuedMessages === EARLY_FLUSH_MESSAGES) this.#flush();
    else this.#scheduleFlush();
    return null;
  }

  /** Closes the connection because of the peer's behavior or identity. The owner counts the refusal. */
  refuse(reason: RefusalReason, detail: string, cause?: unknown): void {
    if (!this.ended) this.#end(this.#refusal(reason, detail, cause));
  }

  /** Closes the connection because its handshake has made no progress for `ms` milliseconds. */
  timeOut(ms: number): void {
    this.refuse('handshake-timeout', `${this.describeWait()} within ${ms} ms`);
  }

  /** Says which step of the handshake has not finished. */
  describeWait(): string {
    if (this.wasConnected || this.dialedId === null) return 'no hello';
    const step = this.stream.steps?.pending;
    return step === undefined ? 'no answer' : `no answer to ${step}`;
  }

  /** Like `refuse`, but first sends the reason to the peer, which is waiting for a reply to its hello. */
  refuseAndNotify(reason: RefusalReason, detail: string): void {
    if (this.ended) return;
    this.sendControl(encodeRefusal(reason));
    this.#markEnded(this.#refusal(reason, detail));
    this.#closeGracefully(this.#limits.closeGraceMs);
  }

  /**
   * Ends an open connection that no longer works, and tries to tell the peer that this process keeps running.
   *
   * @param detail - the description of a silent peer, for the refusal; `null` if another connection replaces this one
   */
  abandon(detail: string | null): void {
    if (this.ended) return;
    this.lossCause = 'timeout';
    this.#outbox.takeAll();
    this.#outbox.addControl(encodeChannelName(1, ABANDONED));
    this.#flush();
    this.#end(detail === null ? null : this.#refusal('silent', detail));
  }

  /** Ends the connection at once; what is queued is lost. */
  destroy(): void {
    this.#end(null);
  }

  /** Ends the connection after trying for `graceMs` to send what is queued. Resolves when the stream is closed. */
  async close(graceMs: number): Promise<void> {
    if (this.ended || this.hello === null) {
      this.#end(null);
    } else {
      this.#markEnded(null);
      this.#closeGracefully(graceMs);
    }
    await this.closed;
  }

  /**
   * Restarts the handshake's deadline, unless the user has set a total limit. `admit` always gets a deadline of its own.
   * Only whole steps count, so that a peer cannot extend it byte by byte.
   */
  #onProgress(): void {
    if (this.ended) return;
    this.wasAnswered = this.dialedId !== null;
    this.heardAt = performance.now();
    if (this.#limits.answeredTimeoutMs !== null || this.stream.admit) this.#setDeadline();
  }

  #setDeadline(): void {
    const ms = (this.wasAnswered && this.#limits.answeredTimeoutMs) || this.#limits.handshakeTimeoutMs;
    this.#cancelDeadline?.();
    this.#cancelDeadline = onDeadline(systemClock, ms, () => this.timeOut(ms));
  }

  #refusal(reason: RefusalReason, detail: string, cause?: unknown): ConnectionRefusedError {
    return new ConnectionRefusedError(reason, this.remote, detail, cause);
  }

  #causeOfClose(error: (Error & { readonly code?: string }) | null): LossCause {
    if (TIMEOUT_CODES.includes(error?.code ?? '')) return 'timeout';
    // A partition can drop the peer's last frame, and a failed write discards it unread.
    return this.isSilent || error?.code === 'EPIPE' ? 'unknown' : 'closed';
  }

  /** Explains a connection that the peer closed before it sent any data. */
  #hangUpError(): Error | null {
    if (this.hello !== null) return null;
    return Object.assign(new Error('the other side hung up before its hello'), { code: 'ECONNRESET' });
  }

  #badLength(length: number): void {
    if (this.hello === null && TLS_RECORDS.includes(length >>> 16)) {
      this.refuse('tls', 'it speaks TLS, and this node does not: both need the option tls, or neither');
    } else {
      this.refuse('bad-frame-length', `it announced a frame of ${length} bytes`);
    }
  }

  #startEncrypting(cipher: Cipher): void {
    this.#write(this.#outbox.takeAll()); // the end of the handshake, which is plain
    const parser = new FrameParser(this.#limits.maxFrameBytes, {
      frame: (bytes) => this.#onFrame(bytes),
      badLength: (length) => this.#badLength(length),
    });
    this.#encryption = { cipher, parser, hasReceivedRecord: false };
  }

  /**
   * Batches everything sent during one event into one write. A microtask performs as well as `setImmediate`, even when
   * many connections feed one (measured: equal within noise), because frames accumulate during a write anyway.
   */
  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#writing !== null) return;
    this.#flushScheduled = true;
    inMicrotask(this.#flush);
  }

  readonly #flush = (): void => {
    this.#flushScheduled = false;
    if (this.#writing !== null || this.#streamClosed || !this.#outbox.isReady) return;
    this.#queuedMessages = 0;
    this.#unansweredBytes = 0;
    this.#writing = this.#outbox.take();
    if (this.#window?.add(this.#outbox.uncontrolledBytes)) this.#requestReceipt(this.#window);
    this.#outbox.isPaused = this.#window?.isFull === true;
    this.#write(this.#writing, this.#onWritten);
  };

  #requestReceipt(window: FlowWindow): void {
    window.requested(performance.now());
    this.sendControl(RECEIPT_REQUEST);
  }

  #onReceipt(window: FlowWindow): void {
    window.confirmed(performance.now());
    this.#outbox.isPaused = window.isFull;
    this.#scheduleFlush();
  }

  #onReceiptRequest(): void {
    if (this.queuedBytes < 2 * this.#limits.maxQueuedBytes) this.sendControl(RECEIPT);
    else this.refuse('malformed', 'it asks for receipts, but reads none');
  }

  /** @param written - called when the last buffer is written */
  #write(buffers: readonly SendBuffer[], written = ignore): void {
    for (const buffer of buffers) {
      const bytes = this.#encryption?.cipher.seal(buffer.view()) ?? buffer.view();
      this.stream.write(bytes, buffer === buffers.at(-1) ? written : ignore);
    }
  }

  readonly #onWritten = (): void => {
    const bytes = this.#outbox.release(this.#writing!);
    this.#writing = null;
    reportDrain(this, bytes);
    this.#flush();
  };

  #onRecord(encryption: Encryption, record: Uint8Array): boolean {
    // A dialer may ping until the welcome reaches it.
    if (!encryption.hasReceivedRecord && isKeepAlive(record)) return this.#onFrame(record);
    encryption.hasReceivedRecord = true;
    const bytes = encryption.cipher.open(record);
    if (bytes === null) this.refuse('malformed', 'its data fails authentication, so it was changed in transit');
    else encryption.parser.push(bytes);
    return !this.ended;
  }

  #onFrame(bytes: Uint8Array): boolean {
    if (this.ended) return false;
    const channel = bytes[0]!;
    if (isKeepAlive(bytes)) {
      this.#onKeepAlive(bytes.length === 3);
    } else if (this.hello === null) {
      this.#onProgress();
      if (channel === CONTROL) this.#owner.handshakeFrame(this, bytes.subarray(1));
      else this.refuse('malformed', 'its first frame is not a hello');
    } else if (channel === CONTROL) {
      if (isControl(bytes, RECEIPT_REQUEST)) this.#onReceiptRequest();
      else if (isControl(bytes, RECEIPT) && this.#window !== null) this.#onReceipt(this.#window);
      else this.#onChannelName(bytes);
    } else {
      const inbound = this.#inbound[channel];
      if (inbound === undefined) this.refuse('malformed', 'a message came on a channel that has no name');
      else this.#owner.message(this, inbound, bytes.subarray(1));
    }
    return !this.ended;
  }

  /**
   * Sends a ping or a pong. A pong is skipped while data is being sent: that data already shows that this side is alive,
   * and a peer that pings without reading could otherwise fill memory with pongs.
   */
  #sendKeepAlive(isPing: boolean): void {
    if (isPing || (this.#writing === null && !this.#outbox.isReady)) this.sendControl(isPing ? PING : PONG);
  }

  #onKeepAlive(isPing: boolean): void {
    if (isPing) this.#sendKeepAlive(false);
    if (isPing || this.hello !== null || this.dialedId === null) return;
    this.pongCount++;
    this.heardAt = performance.now();
    this.#owner.connected(this);
  }

  #onChannelName(bytes: Uint8Array): void {
    const channel = bytes[1] ?? 0;
    const name = bytes.length <= 256 ? String.fromCharCode(...bytes.subarray(2)) : '';
    if (channel === 0 || !isChannelName(name)) this.refuse('malformed', 'the name of a channel is wrong');
    else this.#inbound[channel] = { name, localChannel: null };
    if (name === ABANDONED) this.lossCause = 'timeout';
  }

  #end(refusal: ConnectionRefusedError | null): void {
    this.stream.destroy();
    this.#markEnded(refusal);
  }

  /** Stops sending and receiving, and notifies the owner once. */
  #markEnded(refusal: ConnectionRefusedError | null): void {
    if (this.ended) return;
    this.ended = true;
    reportDrain(this, null);
    this.#cancelDeadline?.();
    this.#liveness?.end();
    this.#owner.ended(this, refusal);
  }

  /** Flushes the queue even if a write is in flight, half-closes the stream, and destroys it after `graceMs`. */
  #closeGracefully(graceMs: number): void {
    const stream = this.stream;
    this.#write(this.#outbox.takeAll());
    void this.closed.then(systemClock.after(graceMs, () => stream.destroy()));
    stream.end();
  }
}

function isKeepAlive(frame: Uint8Array): boolean {
  return isControl(frame, PONG) || isControl(frame, PING);
}

function isControl(frame: Uint8Array, body: Uint8Array): boolean {
  return frame[0] === CONTROL && frame.length === 1 + body.length && body.every((byte, at) => frame[1 + at] === byte);
}

function ignore(): void {}
