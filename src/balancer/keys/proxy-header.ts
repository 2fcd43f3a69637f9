/**
 * Parses and formats the header of HAProxy's PROXY protocol, with which a proxy passes on the client's address. Version
 * 1 is a line of text, and version 2 is binary.
 */
import { MalformedError } from '../../core/errors.ts';
import { decoder, encoder } from '../../core/utf8.ts';
import { canonicalIp } from '../../id/ip.ts';
import { ipBytes } from './client-address.ts';

/** One end of a connection: an address in canonical form and a port, or the path of a UNIX socket. */
export type ProxyEndpoint = { readonly address: string; readonly port: number } | { readonly path: string };

/** What the PROXY protocol says about a connection. */
export interface ProxyHeader {
  /**
   * The client's address; null if the proxy opened the connection on its own behalf, for example for a health check.
   */
  readonly source: ProxyEndpoint | null;
  /** The address that the client connected to; null when `source` is null. */
  readonly destination: ProxyEndpoint | null;
  /** How many bytes the header takes. The data of the client follows. */
  readonly length: number;
}

const V1_START = /* @__PURE__ */ Uint8Array.of(0x50, 0x52, 0x4f, 0x58, 0x59, 0x20); // "PROXY "
const V1_MAX_BYTES = 107;
const V1_LINE = /^PROXY (?:(TCP4|TCP6) (\S+) (\S+) (0|[1-9]\d{0,4}) (0|[1-9]\d{0,4})|UNKNOWN(?: [^]*)?)$/;
const V2_START = /* @__PURE__ */ Uint8Array.of(0x0d, 0x0a, 0x0d, 0x0a, 0x00, 0x0d, 0x0a, 0x51, 0x55, 0x49, 0x54, 0x0a);
const V2_FIXED_BYTES = 16;
const V2_LOCAL = 0x20;
const V2_PROXY = 0x21;
const V2_TCP4 = 0x11;
const V2_TCP6 = 0x21;
const MAX_PORT = 65_535;

/** The IPv4 address family of version 2: the sizes of an address and a port, and how to read them. */
const IPV4 = { addressBytes: 4, portBytes: 2, read: (b: Uint8Array, port: number) => ipEndpoint(b.join('.'), port) };
const IPV6 = { addressBytes: 16, portBytes: 2, read: (b: Uint8Array, port: number) => ipEndpoint(formatIpv6(b), port) };
const UNIX = { addressBytes: 108, portBytes: 0, read: unixEndpoint };
const FAMILIES = [undefined, IPV4, IPV6, UNIX];

/**
 * Parses the PROXY protocol header (version 1 or 2) at the start of a connection. Returns `'incomplete'` while more
 * bytes are needed.
 *
 * Anyone can forge this header. Accept it only on ports that only your proxies can reach, or pass it to
 * `clientAddress`, which checks the sender. Where you expect it, close connections without it.
 *
 * @throws MalformedError as soon as it is certain that the header is invalid
 */
export function parseProxyHeader(bytes: Uint8Array): ProxyHeader | 'incomplete' {
  if (bytes.length === 0) return 'incomplete';
  if (matchesSignature(bytes, V1_START)) return parseV1(bytes);
  if (matchesSignature(bytes, V2_START)) return parseV2(bytes);
  throw malformedError('it does not start with the signature of version 1 or 2');
}

/** Whether the bytes that have arrived match the signature. */
function matchesSignature(bytes: Uint8Array, signature: Uint8Array): boolean {
  return bytes.subarray(0, signature.length).every((byte, i) => byte === signature[i]);
}

function parseV1(bytes: Uint8Array): ProxyHeader | 'incomplete' {
  const text = String.fromCharCode(...bytes.subarray(0, V1_MAX_BYTES));
  const end = text.indexOf('\r\n');
  if (end === -1) {
    if (text.length < V1_MAX_BYTES) return 'incomplete';
    throw malformedError(`its line does not end within ${V1_MAX_BYTES} bytes`);
  }
  const match = V1_LINE.exec(text.slice(0, end));
  if (match === null) throw malformedError('its line does not have the format of version 1');
  const length = end + 2;
  const [, family, source, destination, sourcePort, destinationPort] = match;
  if (family === undefined) return { source: null, destination: null, length };
  return {
    source: textEndpoint(family, source!, Number(sourcePort)),
    destination: textEndpoint(family, destination!, Number(destinationPort)),
    length,
  };
}

function textEndpoint(family: string, text: string, port: number): ProxyEndpoint {
  if (text.includes(':') !== (family === 'TCP6') || port > MAX_PORT)
    throw malformedError('an address or a port is invalid');
  return ipEndpoint(text, port);
}

function parseV2(bytes: Uint8Array): ProxyHeader | 'incomplete' {
  const [versionAndCommand = V2_PROXY, familyAndProtocol = 0, high = 0, low = 0] = bytes.subarray(V2_START.length);
  if (versionAndCommand >> 4 !== 2) throw malformedError('its version is not 2');
  const command = versionAndCommand & 15;
  if (command > 1) throw malformedError('its command is neither LOCAL nor PROXY');
  const protocol = familyAndProtocol & 15;
  if (command === 1 && (familyAndProtocol > 0x3f || protocol > 2))
    throw malformedError('its address family or protocol is unknown');
  if (bytes.length < V2_FIXED_BYTES) return 'incomplete';

  const rest = high * 256 + low;
  const family = command === 0 || protocol === 0 ? undefined : FAMILIES[familyAndProtocol >> 4];
  if (family !== undefined && rest < 2 * (family.addressBytes + family.portBytes))
    throw malformedError('it is too short for its addresses');
  const length = V2_FIXED_BYTES + rest;
  if (bytes.length < length) return 'incomplete';
  if (family === undefined) return { source: null, destination: null, length };

  // The header holds both addresses, followed by both ports.
  const { addressBytes, read } = family;
  const readEndpoint = (which: 0 | 1): ProxyEndpoint => {
    const at = V2_FIXED_BYTES + which * addressBytes;
    const port = V2_FIXED_BYTES + 2 * addressBytes + 2 * which;
    return read(bytes.subarray(at, at + addressBytes), bytes[port]! * 256 + bytes[port + 1]!);
  };
  return { source: readEndpoint(0), destination: readEndpoint(1), length };
}

function ipEndpoint(text: string, port: number): ProxyEndpoint {
  const address = canonicalIp(text);
  if (address === null) throw malformedError('an address or a port is invalid');
  return { address, port };
}

function formatIpv6(bytes: Uint8Array): string {
  const numbers = Array.from({ length: 8 }, (_, i) => bytes[2 * i]! * 256 + bytes[2 * i + 1]!);
  return numbers.map((group) => group.toString(16)).join(':');
}

/**
 * Reads the NUL-terminated path of a UNIX socket. A leading NUL does not end the path: it marks a socket in Linux's
 * abstract namespace.
 */
function unixEndpoint(bytes: Uint8Array): ProxyEndpoint {
  const zero = bytes.indexOf(0, 1);
  const used = bytes.subarray(0, zero === -1 ? bytes.length : zero);
  return { path: used[0] === 0 && used.length === 1 ? '' : decoder.decode(used) };
}

function malformedError(problem: string): MalformedError {
  return new MalformedError(`invalid PROXY protocol header: ${problem}`);
}

type IpEndpoint = Extract<ProxyEndpoint, { readonly port: number }>;

/**
 * Writes a PROXY protocol header for a TCP connection.
 *
 * @param endpoints - canonical addresses of one family. Without them, the header says that the proxy itself connects
 */
export function formatProxyHeader(
  version: 1 | 2,
  endpoints?: readonly [source: IpEndpoint, destination: IpEndpoint],
): Uint8Array {
  if (endpoints === undefined)
    return version === 1 ? formatV1(['UNKNOWN']) : Uint8Array.of(...V2_START, V2_LOCAL, 0, 0, 0);
  const addresses = endpoints.map(({ address }) => address);
  const ports = endpoints.map(({ port }) => port);
  const isIpv6 = endpoints[0].address.includes(':');
  if (version === 1) return formatV1([isIpv6 ? 'TCP6' : 'TCP4', ...addresses, ...ports]);
  const rest = [
    ...addresses.flatMap((address) => [...ipBytes(address)!]),
    ...ports.flatMap((port) => [port >> 8, port & 255]),
  ];
  return Uint8Array.of(...V2_START, V2_PROXY, isIpv6 ? V2_TCP6 : V2_TCP4, 0, rest.length, ...rest);
}

function formatV1(fields: readonly (string | number)[]): Uint8Array {
  return encoder.encode(`PROXY ${fields.join(' ')}\r\n`);
}
