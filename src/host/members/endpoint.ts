/** A server, as listed by service discovery. */
export interface Endpoint {
  /** The server's name, which is its address: `10.0.0.7:80`, `[2001:db8::7]:80` or `a.example:80`. */
  readonly node: string;
  /** The server's share of requests relative to other servers, from 0. @defaultValue 1 */
  readonly weight?: number;
  /**
   * The server's priority level; lower levels are preferred, as in SRV records. HTTP and RPC clients and the proxies
   * use a level only while the lower ones have no available server. If you choose the balancer yourself, it needs
   * `PriorityLevels` or `Backups`, or a list with several priorities is rejected.
   *
   * @defaultValue none, which counts as 0
   */
  readonly priority?: number;
  /**
   * The server's zone. It affects balancing only if you give it to a layer such as `PreferLocal`. @defaultValue none
   */
  readonly zone?: string;
}
