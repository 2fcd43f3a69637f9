/** An RPC implementation under test. Its server and client run in separate processes. */
export interface Contender {
  /** Starts an echo server, and returns its address. */
  serve(): Promise<string>;
  /** Connects a client to the server. */
  connect(address: string): Promise<Connection>;
}

/** A connected client. */
export interface Connection {
  /** Makes one call. */
  readonly call?: (text: string) => Promise<unknown>;
  /** The maximum duration of the warm-up, in milliseconds. @defaultValue 5000 */
  readonly warmUpMs?: number;
  /** Reads a number of 64 kB chunks from the server. */
  readonly read?: (chunks: number) => Promise<void>;
}

/** The size of a stream chunk. */
export const CHUNK_BYTES = 65_536;
