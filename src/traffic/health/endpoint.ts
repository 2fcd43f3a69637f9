/** A server, as a discovery lists it. */
export interface Endpoint {
  /** Its name, which says where it listens: `10.0.0.7:80`, `[2001:db8::7]:80` or `a.example:80`. */
  readonly node: string;
  /** Its share relative to others, from 0. @defaultValue 1 */
  readonly weight?: number;
  /** Its level; lower ones are preferred, as in SRV records. @defaultValue unknown */
  readonly priority?: number;
  /** Where it is. @defaultValue unknown */
  readonly zone?: string;
}
