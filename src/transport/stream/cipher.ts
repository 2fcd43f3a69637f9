/** The keys of one connection, one for each direction. */
export interface SessionKeys {
  readonly sending: Uint8Array;
  readonly receiving: Uint8Array;
}

/** Encrypts and authenticates the traffic of one connection after its handshake. */
export interface Cipher {
  /** The largest record, without its length prefix. */
  readonly maxRecordBytes: number;
  /** Encrypts the next outgoing bytes into new, length-prefixed records. */
  seal(bytes: Uint8Array): Uint8Array;
  /** Decrypts the next incoming record into a new buffer. Returns `null` if authentication fails. */
  open(record: Uint8Array): Uint8Array | null;
}
