import { QuorateError } from '../../core/errors.ts';

/** Why a connection was refused or abandoned. Counted in `status().refused` under this name. */
export type RefusalReason =
  /** A frame is invalid, or was changed in transit. */
  | 'malformed'
  /** A frame is empty or larger than `maxFrameBytes`. */
  | 'bad-frame-length'
  /** The other side speaks another version of the protocol. */
  | 'version'
  /** The other side belongs to another cluster. */
  | 'cluster'
  /** Only one side has a secret, or the other side's proof of it is wrong: see the option `secret`. */
  | 'unauthenticated'
  /**
   * The other side's certificate is missing, expired, signed by an untrusted certificate authority, or names another
   * node.
   */
  | 'certificate'
  /** Only one side has TLS, or they have no version of it in common. */
  | 'tls'
  /** The other side is a web page whose origin is not in the option `origins`. */
  | 'origin'
  /** The server's option `admit` did not return `true`. The server and the refused node both use this reason. */
  | 'not-admitted'
  /** The option `admit` threw, or did not answer in time. */
  | 'admit-failed'
  /** The other side has the id of this node. */
  | 'own-id'
  /** A running process with the same id is connected, and keeps its connection. */
  | 'id-in-use'
  /** The dialed address leads to a different node than the dialing side expected. */
  | 'unexpected-id'
  /** Another connection with that node is kept, as when both sides dialed at once. Nothing is wrong. */
  | 'duplicate'
  /** The first frame did not come in time. */
  | 'handshake-timeout'
  /** Nothing came from the other side for `silenceTimeoutMs`, though something was sent to it. */
  | 'silent'
  /** The limit on clients, or on unfinished handshakes, is reached. */
  | 'too-many-connections'
  /** The other side refused this node. */
  | 'refused-by-peer';

/** A connection was refused or abandoned. Code `connection-refused`; `reason` says why. */
export class ConnectionRefusedError extends QuorateError {
  static override get name(): string {
    return 'ConnectionRefusedError';
  }

  /** @internal */
  override ofQuorate?(): void {}

  readonly reason: RefusalReason;
  /** A human-readable description of the problem. */
  readonly detail: string;

  constructor(reason: RefusalReason, remote: string, detail: string, cause?: unknown) {
    super('connection-refused', `connection with ${remote} refused (${reason}): ${detail}`, { cause });
    this.reason = reason;
    this.detail = detail;
  }
}
