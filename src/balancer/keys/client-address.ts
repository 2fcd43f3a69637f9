import { checkOptionKeys, checkOptions } from '../../core/index.js';
import { canonicalIp } from '../../id/index.js';
import { checkFunction } from '../checks.js';
import { forwardedAddress, forwardedForAddress, forwardedForStart, forwardedStart } from './forwarded.js';
import { fieldValue, type HeaderFields } from './http-request.js';
import type { ProxyHeader } from './proxy-header.js';

/** What is known about the sender of a request. */
export interface ClientConnection {
  /** The other end of the connection: `request.socket.remoteAddress`. */
  readonly remoteAddress?: string | undefined;
  /** The header fields of the request, if it is HTTP. */
  readonly headers?: HeaderFields | undefined;
  /** The PROXY protocol header of the connection, from `parseProxyHeader`. */
  readonly proxyHeader?: ProxyHeader | undefined;
}

/** Options of {@link clientAddress}. */
export interface ClientAddressOptions {
  /** Which addresses are your own proxies: `trustedProxies(['10.0.0.0/8'])`. */
  readonly trusted: (address: string) => boolean;
  /**
   * The header field in which your proxies write where a request came from. They must write this one: clients can send any
   * other.
   *
   * @defaultValue `'x-forwarded-for'`, which most proxies write
   */
  readonly header?: 'x-forwarded-for' | 'forwarded';
}

/** Proxies in a row that are believed: far more than there ever are, and few enough for a field full of them. */
const MAX_HOPS = 64;

/**
 * The address of the client, through your proxies. Begins with the address of the connection; while that is a trusted
 * proxy, it takes the address that this proxy reported. So clients cannot claim another address.
 *
 * Returns canonical addresses without ports, IPv4-mapped ones as IPv4; undefined when the connection has no address, as on
 * a UNIX socket: pass `'127.0.0.1'` if only your proxies can reach it. Looks at 64 proxies at most, and does not throw for
 * anything that clients send.
 *
 * @throws InvalidOptionError when `trusted` is not a function
 */
export function clientAddress(connection: ClientConnection, options: ClientAddressOptions): string | undefined {
  const { remoteAddress = '', headers, proxyHeader } = connection;
  checkOptionKeys('clientAddress', options, 'trusted header');
  const { trusted, header = 'x-forwarded-for' } = checkOptions('options', options, 'an object with trusted');
  checkFunction('trusted', trusted, "a function such as trustedProxies(['10.0.0.0/8'])");
  // Node.js appends the interface to link-local addresses.
  let address = canonicalIp(remoteAddress.split('%', 1)[0]!) ?? undefined;
  if (address === undefined || !trusted(address)) return address;
  const source = proxyHeader?.source;
  if (source && 'address' in source) {
    address = source.address;
    if (!trusted(address)) return address;
  }
  const value = headers === undefined ? '' : (fieldValue(headers, header) ?? '');
  const [startOf, addressOf] =
    header === 'forwarded' ? [forwardedStart, forwardedAddress] : [forwardedForStart, forwardedForAddress];
  for (let end = value.length, hops = 0; end >= 0 && hops < MAX_HOPS; hops++) {
    const start = startOf(value, end);
    const next = addressOf(value.slice(start, end));
    if (next === null) break;
    address = next;
    if (!trusted(address)) break;
    end = start - 1;
  }
  return address;
}
