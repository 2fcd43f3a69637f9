/** The packet format of the gossip transport, before encryption. */
import { isNodeId } from '../../core/node-id.ts';
import { isChannelName } from '../port.ts';
import {
  namesBytes,
  readAddressed,
  writeAddressed,
  type AddressedMessage,
  type RoutingNames,
} from '../udp/datagram.ts';

/** The packet type. A `question` asks for the receiver's node id. A `greeting` is the first packet on a connection. */
export type PacketKind = 'message' | 'greeting' | 'question' | 'answer';

const KINDS: readonly PacketKind[] = ['message', 'greeting', 'question', 'answer'];

/** A packet's header. Only messages have a channel, and only questions have no receiver. */
export interface PacketHeader extends RoutingNames {
  readonly kind: PacketKind;
}

/** A parsed packet. */
export type Packet = PacketHeader & AddressedMessage;

/**
 * Encodes a packet. The format is the same for datagrams and connections:
 *
 * | bytes | what |
 * |---|---|
 * | 1 | kind: 0 message, 1 greeting, 2 question, 3 answer |
 * | 4 | lengths of the names that follow, one byte each |
 * | ... | cluster (UTF-8), sender, receiver, channel (ASCII) |
 * | ... | body |
 */
export function encodePacket(header: PacketHeader, body: Uint8Array): Buffer {
  const bytes = Buffer.allocUnsafe(1 + namesBytes(header) + body.length);
  bytes[0] = KINDS.indexOf(header.kind);
  writeAddressed(bytes, 1, header, body);
  return bytes;
}

/** Parses a packet; `null` if it is invalid. Never throws. */
export function parsePacket(bytes: Buffer): Packet | null {
  const kind = KINDS[bytes[0] ?? KINDS.length];
  const read = readAddressed(bytes, 1, bytes.length);
  if (kind === undefined || read === null) return null;
  const { cluster, from, to, channel, body } = read;
  if (!(kind === 'question' ? to === '' : isNodeId(to))) return null;
  if (!(kind === 'message' ? isChannelName(channel) : channel === '')) return null;
  return { kind, cluster, from, to, channel, body };
}
