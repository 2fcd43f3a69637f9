/** Where servers listen. */
export const HOST = '127.0.0.1';

/** The startup message for a server. */
export interface Start {
  /** 0 selects any free port. */
  readonly port: number;
  /** The version, which is also the response body. */
  readonly version: string;
  /** Whether the server always fails its health checks. */
  readonly broken: boolean;
}

/** A server's reply to the startup message. */
export type FromServer =
  | { readonly type: 'listening'; readonly port: number }
  | { readonly type: 'failed'; readonly message: string };
