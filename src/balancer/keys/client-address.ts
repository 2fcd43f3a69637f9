import { checkSync } from '../../core/callback-results.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { checkList } from '../../core/options.ts';
import { canonicalIp, parseIpv6 } from '../../id/ip.ts';
import { fieldValue, type HeaderFields } from './http-request.ts';
import type { ProxyHeader } from './proxy-header.ts';

/** What is known about the sender of a request. */
export interface ClientConnection {
  /** The IP address of the other end of the connection, such as `request.socket.remoteAddress`. */
  readonly remoteAddress?: string | undefined;
  /** The header fields of the request, if it is HTTP. */
  readonly headers?: HeaderFields | undefined;
  /** The PROXY protocol header of the connection, from `parseProxyHeader`. */
  readonly proxyHeader?: ProxyHeader | undefined;
}

/** Options of {@link clientAddress}. */
export interface ClientAddressOptions {
  /** Returns whether an address belongs to one of your own proxies. Create it with `trustedProxies(['10.0.0.0/8'])`. */
  readonly trusted: (address: string) => boolean;
  /**
   * The header in which your proxies record the client's address. Name only a header that they write, since clients can
   * forge any other.
   *
   * @defaultValue `'x-forwarded-for'`, which most proxies write
   */
  readonly header?: 'x-forwarded-for' | 'forwarded';
}

/** The longest chain of proxies that is followed. It limits the work for a hostile header. */
const MAX_HOPS = 64;

/**
 * Returns the client's address, even behind your proxies. It starts with the address of the connection. While that
 * address is a trusted proxy, it moves on to the address that the proxy reported. So clients cannot forge their
 * address.
 *
 * The result is canonical and has no port; an IPv4-mapped address becomes IPv4. It is undefined if the connection has
 * no address, as on a UNIX socket; pass `'127.0.0.1'` if only your proxies can reach that socket. It follows at most 64
 * proxies, and never throws for anything that clients send.
 *
 * @throws InvalidOptionError when `trusted` is not a function
 */
export function clientAddress(connection: ClientConnection, options: ClientAddressOptions): string | undefined {
  const { remoteAddress = '', headers, proxyHeader } = connection;
  const { trusted, header = 'x-forwarded-for' } = options;
  const isTrusted = (proxy: string): boolean => checkSync('trusted', trusted(proxy));
  // Strip the zone, such as `%eth0`, that Node.js appends to link-local addresses.
  let address = canonicalIp(remoteAddress.split('%', 1)[0]!) ?? undefined;
  if (address === undefined || !isTrusted(address)) return address;
  const source = proxyHeader?.source;
  if (source && 'address' in source) {
    address = source.address;
    if (!isTrusted(address)) return address;
  }
  const value = headers === undefined ? '' : (fieldValue(headers, header) ?? '');
  const [startOf, addressOf] =
    header === 'forwarded' ? [forwardedStart, forwardedAddress] : [forwardedForStart, forwardedForAddress];
  for (let end = value.length, hops = 0; end >= 0 && hops < MAX_HOPS; hops++) {
    const start = startOf(value, end);
    const next = addressOf(value.slice(start, end));
    if (next === null) break;
    address = next;
    if (!isTrusted(address)) break;
    end = start - 1;
  }
  return address;
}

/**
 * Matches an IPv4 address or a bracketed IPv6 address, with an optional port. RFC 7239 allows an obfuscated port, such
 * as `_abc`.
 */
const ADDRESS_AND_PORT = /^(?:([\d.]+)|\[([\da-f.]*:[\da-f.:]*)\])(?::(?:\d{1,5}|_[\w.-]+))?$/i;

/**
 * Matches one optional parameter of a `Forwarded` element, up to a semicolon or the end. RFC 7239 requires quotes
 * around values with colons or brackets, but many proxies omit them.
 */
const PARAMETER = /[ \t]*(?:([!#$%&'*+.^_`|~\w-]+)=(?:([^\s",;\\]+)|"([^"\\]*(?:\\[^][^"\\]*)*)")[ \t]*)?(?:;|$)/y;

/**
 * The longest entry of a forwarding header that is parsed. Clients control the header, so this bounds the work that
 * they can cause.
 */
const MAX_LENGTH = 4096;

/** The canonical address in an `X-Forwarded-For` element, which may have a port; `null` if the element is invalid. */
function forwardedForAddress(element: string): string | null {
  return element.length > MAX_LENGTH ? null : parseAddress(element.trim());
}

/**
 * The canonical address in the `for` parameter of a `Forwarded` element; `null` for `unknown`, `_hidden` and invalid
 * elements.
 */
function forwardedAddress(element: string): string | null {
  if (element.length > MAX_LENGTH) return null;
  let node: string | undefined;
  PARAMETER.lastIndex = 0;
  while (PARAMETER.lastIndex < element.length) {
    const match = PARAMETER.exec(element);
    if (match === null) return null;
    const [, name, token, quoted] = match;
    if (name?.toLowerCase() !== 'for') continue;
    if (node !== undefined) return null;
    node = token ?? quoted!.replace(/\\([^])/g, '$1');
  }
  return node === undefined ? null : parseAddress(node);
}

function parseAddress(text: string): string | null {
  const [, ipv4, ipv6] = ADDRESS_AND_PORT.exec(text) ?? [];
  return canonicalIp(ipv4 ?? ipv6 ?? text);
}

/** The start of the `X-Forwarded-For` element that ends at `end`. */
function forwardedForStart(value: string, end: number): number {
  return end === 0 ? 0 : value.lastIndexOf(',', end - 1) + 1;
}

/**
 * The start of the element of `Forwarded` that ends at `end`, or 0. It reads backwards, so that a client's unclosed
 * quote cannot hide what proxies appended.
 */
function forwardedStart(value: string, end: number): number {
  let at = end;
  while (at > 0 && value[at - 1] !== ',') {
    at--;
    if (value[at] === '"') at = openingQuote(value, at);
  }
  return Math.max(at, 0);
}

/** The index of the previous unescaped quote, or -1. */
function openingQuote(value: string, closing: number): number {
  let at = closing - 1;
  while (at >= 0 && (value[at] !== '"' || value[at - 1] === '\\')) at--;
  return at;
}

/** A CIDR prefix. */
interface Prefix {
  readonly bytes: Uint8Array;
  readonly bits: number;
}

/** The length of the `::ffff:0:0/96` prefix of IPv4-mapped IPv6 addresses. */
const MAPPED_BITS = 96;

/**
 * Makes the `trusted` function of `clientAddress` from addresses and prefixes:
 * `trustedProxies(['10.0.0.0/8', 'fd00::/8'])`. List only your own proxies: they can claim to be any client.
 *
 * IPv4-mapped addresses count as IPv4.
 *
 * @throws InvalidOptionError if an entry is not an address or a prefix, or if a prefix has host bits set, as in
 * `10.1.0.0/8`. The message names the entry
 */
export function trustedProxies(entries: Iterable<string>): (address: string) => boolean {
  const prefixes = Array.from(checkList('trustedProxies', entries, 'addresses'), parsePrefix);
  return (address) => {
    const bytes = ipBytes(address);
    return bytes !== undefined && prefixes.some((prefix) => matchesPrefix(bytes, prefix));
  };
}

function parsePrefix(entry: string, i: number): Prefix {
  const [, address = '', length] = /^([^/]*)(?:\/(0|[1-9]\d{0,2}))?$/.exec(entry) ?? [];
  const bytes = ipBytes(address);
  if (bytes === undefined) throw invalid(i, entry, 'an IP address, or a prefix such as 10.0.0.0/8');
  const mapped = address.includes(':') && bytes.length === 4 ? MAPPED_BITS : 0;
  const width = 8 * bytes.length;
  const bits = length === undefined ? width : Number(length) - mapped;
  if (bits < 0 || bits > width) throw invalid(i, entry, `a prefix with a length from ${mapped} to ${mapped + width}`);
  if (bytes.some((byte, i) => byte & ~mask(bits, i)))
    throw invalid(i, entry, 'a prefix whose host bits are zero, such as 10.0.0.0/8');
  return { bytes, bits };
}

/** The netmask for byte `i` of a prefix of `bits` bits. */
function mask(bits: number, i: number): number {
  return 0xff & ~(0xff >> Math.min(8, Math.max(0, bits - 8 * i)));
}

function matchesPrefix(address: Uint8Array, { bytes, bits }: Prefix): boolean {
  return bytes.length === address.length && bytes.every((byte, i) => ((byte ^ address[i]!) & mask(bits, i)) === 0);
}

function invalid(i: number, entry: string, allowed: string): InvalidOptionError {
  return new InvalidOptionError(`trustedProxies[${i}]`, entry, allowed);
}

/**
 * The length of the IPv6 prefix that identifies a client. Internet providers give each customer at least a /64 network.
 */
const IPV6_NETWORK_BYTES = 8;

/**
 * Returns a key for per-client limits: the whole IPv4 address, or the first 64 bits of an IPv6 address. An IPv6 client
 * controls the remaining bits, and could change them for each request. Returns undefined for an invalid address.
 *
 * Pass the result of `clientAddress`, since clients can forge `X-Forwarded-For`.
 */
export function clientNetwork(address: string): string | undefined {
  const bytes = ipBytes(address);
  if (bytes === undefined) return undefined;
  if (bytes.length === 4) return bytes.join('.');
  return `${bytes.subarray(0, IPV6_NETWORK_BYTES).toHex()}/64`;
}

/** The 4 or 16 bytes of an IP address; undefined if it is invalid. An IPv4-mapped address gives 4 bytes. */
export function ipBytes(text: string): Uint8Array | undefined {
  const canonical = canonicalIp(text);
  if (canonical === null) return undefined;
  if (!canonical.includes(':')) return Uint8Array.from(canonical.split('.'), Number);
  return Uint8Array.from(parseIpv6(canonical)!.flatMap((group) => [group >> 8, group & 255]));
}
