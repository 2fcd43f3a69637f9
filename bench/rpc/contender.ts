/** A way to call another process: a server and a client, each in a process of its own. */
export interface Contender {
  /** Starts a server that answers a text with the same one, and returns where it listens. */
  serve(): Promise<string>;
  /** Connects a client with it. */
  connect(address: string): Promise<Connection>;
}

/** A client that is connected. */
export interface Connection {
  /** Makes one call. */
  readonly call?: (text: string) => Promise<unknown>;
  /** How long the calls that warm it up may take, in milliseconds. @defaultValue 5000 */
  readonly warmUpMs?: number;
  /** Reads so many pieces of 64 kB from the server. */
  readonly read?: (pieces: number) => Promise<void>;
}

/** The size of the pieces of streams. */
export const PIECE_BYTES = 65_536;
