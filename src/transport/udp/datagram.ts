/** The wire format of the UDP transport. The gossip transport reuses its routing fields. */
import { isUtf8 } from 'node:buffer';
import { isNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../../core/node-id.ts';
import { isChannelName, MAX_CHANNEL_NAME_LENGTH } from '../port.ts';

/** The first byte of each datagram. With any other value, the format of the rest is unknown. */
const DATAGRAM_VERSION = 1;

/** The length of the HMAC authentication tag, which is appended to each datagram if a secret is set. */
export const TAG_BYTES = 16;

/** The bytes that hold the lengths of the cluster, sender, receiver and channel names: one byte each. */
const LENGTHS_BYTES = 4;

/** The value of the flags byte if the datagram ends with an authentication tag. */
const TAGGED = 1;

/** The routing fields of a datagram or gossip packet. */
export interface RoutingNames {
  readonly cluster: string;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly channel: string;
}

/** The routing fields and the encoded message, which is a view of the received bytes. */
export interface AddressedMessage extends RoutingNames {
  readonly body: Uint8Array;
}

/** The header of a datagram. */
export interface Header extends RoutingNames {
  /** Whether the last {@link TAG_BYTES} bytes are a tag. */
  readonly tagged: boolean;
}

/** A parsed datagram. */
export type Datagram = Header & AddressedMessage;

/** The encoded size of the names, including their length bytes. */
export function namesBytes({ cluster, from, to, channel }: RoutingNames): number {
  return LENGTHS_BYTES + Buffer.byteLength(cluster) + from.length + to.length + channel.length;
}

/** How many bytes of a datagram are not body: version, flags, names and tag. */
export function overhead(header: Header): number {
  return 2 + namesBytes(header) + (header.tagged ? TAG_BYTES : 0);
}

/**
 * Encodes a datagram into a new buffer, with zeros where the tag belongs:
 *
 * | bytes | what |
 * |---|---|
 * | 1 | version |
 * | 1 | flags: 1 when a tag ends the datagram, else 0 |
 * | 4 | lengths of the names that follow, one byte each |
 * | ... | cluster (UTF-8), sender, receiver, channel (ASCII) |
 * | ... | body |
 * | 0 or 16 | tag |
 */
export function encodeDatagram(header: Header, body: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(overhead(header) + body.length);
  bytes[0] = DATAGRAM_VERSION;
  bytes[1] = header.tagged ? TAGGED : 0;
  writeAddressed(bytes, 2, header, body);
  return header.tagged ? bytes.fill(0, bytes.length - TAG_BYTES) : bytes;
}

/** Parses a datagram, or returns why it is invalid. Never throws. */
export function parseDatagram(bytes: Buffer): Datagram | 'version' | 'malformed' {
  if (bytes.length === 0) return 'malformed';
  if (bytes[0] !== DATAGRAM_VERSION) return 'version';
  const tagged = bytes[1] === TAGGED;
  const parsed = tagged || bytes[1] === 0 ? readAddressed(bytes, 2, bytes.length - (tagged ? TAG_BYTES : 0)) : null;
  if (parsed === null || !isNodeId(parsed.to) || !isChannelName(parsed.channel)) return 'malformed';
  return {
    cluster: parsed.cluster,
    from: parsed.from,
    to: parsed.to,
    channel: parsed.channel,
    tagged,
    body: parsed.body,
  };
}

/** Writes the lengths of the names, the names and the body, from `start` on. */
export function writeAddressed(bytes: Buffer, start: number, names: RoutingNames, body: Uint8Array): void {
  let at = start + LENGTHS_BYTES;
  at += bytes[start] = bytes.write(names.cluster, at, 'utf8');
  at += bytes[start + 1] = bytes.write(names.from, at, 'latin1');
  at += bytes[start + 2] = bytes.write(names.to, at, 'latin1');
  at += bytes[start + 3] = bytes.write(names.channel, at, 'latin1');
  bytes.set(body, at);
}

/**
 * Parses the names and body, validating each length before use. The caller must validate the receiver and channel
 * names.
 */
export function readAddressed(bytes: Buffer, start: number, end: number): AddressedMessage | null {
  const clusterAt = start + LENGTHS_BYTES;
  if (clusterAt > end) return null;
  const fromAt = clusterAt + bytes[start]!;
  const toAt = fromAt + bytes[start + 1]!;
  const channelAt = toAt + bytes[start + 2]!;
  const bodyAt = channelAt + bytes[start + 3]!;
  if (toAt - fromAt > MAX_NODE_ID_LENGTH || channelAt - toAt > MAX_NODE_ID_LENGTH) return null;
  if (fromAt === clusterAt || bodyAt - channelAt > MAX_CHANNEL_NAME_LENGTH) return null;
  if (bodyAt > end || !isUtf8(bytes.subarray(clusterAt, fromAt))) return null;
  const from = bytes.toString('latin1', fromAt, toAt);
  if (!isNodeId(from)) return null;
  const to = bytes.toString('latin1', toAt, channelAt);
  const channel = bytes.toString('latin1', channelAt, bodyAt);
  // A plain Uint8Array view, not a Buffer, so that decoded bytes have the type that the codec promises.
  const body = new Uint8Array(bytes.buffer, bytes.byteOffset + bodyAt, end - bodyAt);
  return { cluster: bytes.toString('utf8', clusterAt, fromAt), from, to, channel, body };
}
