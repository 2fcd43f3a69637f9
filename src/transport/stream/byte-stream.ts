import type { NodeId } from '../../core/node-id.ts';
import type { RefusalReason } from './refusal.ts';

/**
 * A connection that carries bytes both ways, in order and unchanged: a socket or a WebSocket. It frames nothing and
 * knows nothing of nodes.
 */
export interface ByteStream {
  /** The remote address, for logs and error messages. */
  readonly remote: string;
  /** The remote machine: `remote` without per-connection parts such as the port. */
  readonly host: string;
  /** Whether the remote machine has not answered the dial at all. Omitted if the stream cannot tell. */
  readonly isUnanswered?: boolean;
  /** Whether the platform may delay other dials to the same server until this dial has finished. */
  readonly isExclusive?: boolean;
  /** The step of a dial that is not finished, such as `the TLS handshake`. Omitted if the stream cannot tell. */
  readonly steps?: { readonly pending: string | undefined; readonly remedy: string | undefined };
  /** Whether the stream runs over TLS. Read it only after data has arrived. */
  readonly isTls: boolean;
  /** The peer's certificate; `null` if none was requested. Read it only after data has arrived. */
  readonly certificate: PeerCertificate | null;
  /**
   * Decides whether the peer of an incoming stream may use the id that it claims: resolves to `null` if so. Never
   * rejects. Call it at most once, after data has arrived. Absent if every id is allowed.
   */
  readonly admit?: ((id: NodeId) => Promise<StreamRefusal | null>) | undefined;
  /** Starts sending events to `listener`. Call it once, in the turn in which the stream was created or accepted. */
  begin(listener: ByteStreamListener): void;
  /**
   * Writes bytes, which must stay unchanged until `written` is called. It is called once the OS has accepted them, and
   * never if the stream breaks first.
   */
  write(bytes: Uint8Array, written: () => void): void;
  /** Closes gracefully after all pending writes. The peer may keep sending for a while. */
  end(): void;
  /** Closes immediately; pending writes may be lost. May be called instead of `begin`. */
  destroy(): void;
}

/** The names in a peer's certificate, and the result of verifying it. */
export interface PeerCertificate {
  readonly names: CertificateNames;
  /** Why the certificate is invalid or missing; `null` if it was verified. */
  readonly problem: string | null;
}

/** The nodes that a certificate names. */
export interface CertificateNames {
  /** Node ids. */
  readonly ids: readonly string[];
  /** DNS names, lowercased because they are case-insensitive (RFC 4343). */
  readonly hosts: readonly string[];
}

/** Why a stream refuses the other side. */
export interface StreamRefusal {
  readonly reason: RefusalReason;
  /** A human-readable explanation. */
  readonly detail: string;
}

/** The listener of a {@link ByteStream}. It is never called from within the stream's own methods. */
export interface ByteStreamListener {
  /** Called when a dialed stream becomes writable. */
  connected(): void;
  /** Called when a step before the stream is writable has finished, such as the TCP connect or the TLS handshake. */
  progressed?(): void;
  /**
   * Called with received bytes. If `isBorrowed`, the memory is reused after this call; otherwise it is never modified.
   */
  data(chunk: Uint8Array, isBorrowed?: boolean): void;
  /** Called when bytes have arrived that the stream cannot deliver yet. */
  partialData?(): void;
  /**
   * Called exactly once, as the last event. `error` is `null` after a clean close. `refusal` is set if the stream
   * rejected the peer.
   */
  closed(error: Error | null, refusal?: StreamRefusal): void;
}

/** Creates a node's streams, by dialing and by listening. */
export interface StreamConnector {
  /** The address at which peers dial this node; `null` if it only dials. */
  readonly address: string | null;
  /**
   * The address of a peer in the form that `dial` takes.
   *
   * @throws InvalidOptionError naming `option`
   */
  checkAddress(option: string, address: unknown): string;
  /**
   * Starts dialing. The returned stream reports any failure.
   *
   * @param timeoutMs - roughly how long the dial may take, to be divided among the addresses of a host
   */
  dial(address: string, id: NodeId, timeoutMs: number): ByteStream;
  /** Calls `accept` with each incoming stream, and `failed` for each accept error. Call it once. */
  listen(accept: (stream: ByteStream) => void, failed: (error: Error) => void): void;
  /** Stops listening at once. Resolves when the port is free, which waits for the accepted streams to close. */
  close(): Promise<void>;
}
