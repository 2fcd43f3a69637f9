/** A server, as listed by service discovery. */
export interface Endpoint {
  /** The server's name, which is its address: `10.0.0.7:80`, `[2001:db8::7]:80` or `a.example:80`. */
  readonly node: string;
  /** The server's share of requests relative to other servers, from 0. @defaultValue 1 */
  readonly weight?: number;
  /** The server's priority level; lower levels are preferred, as in SRV records. @defaultValue none */
  readonly priority?: number;
  /** The server's zone. @defaultValue none */
  readonly zone?: string;
}
