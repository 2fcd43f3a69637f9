import { isUtf8 } from 'node:buffer';
import { isNodeId, MAX_NODE_ID_LENGTH, type NodeId } from '../../core/index.js';
import { isChannelName, MAX_CHANNEL_NAME_LENGTH } from '../port.js';

/** What a packet is for. `question`: who receives this? `greeting` is the first packet on a connection. */
export type PacketKind = 'message' | 'greeting' | 'question' | 'answer';

const KINDS: readonly PacketKind[] = ['message', 'greeting', 'question', 'answer'];

/** Kind, and the lengths of four names. */
const FIXED_BYTES = 5;

/** What a packet says besides its body. */
export interface PacketHeader {
  readonly kind: PacketKind;
  readonly cluster: string;
  readonly from: NodeId;
  /** Empty in a question: whoever receives it is meant. */
  readonly to: string;
  /** Empty in all but messages. */
  readonly channel: string;
}

/** A packet taken apart. */
export interface Packet extends PacketHeader {
  /** A view of the packet. */
  readonly body: Uint8Array;
}

/** How many bytes of a packet are not body. */
export function packetOverhead({ cluster, from, to, channel }: Omit<PacketHeader, 'kind'>): number {
  return FIXED_BYTES + Buffer.byteLength(cluster) + from.length + to.length + channel.length;
}

/**
 * Puts a packet together, the same for datagrams and connections:
 *
 * | bytes | what |
 * |---|---|
 * | 1 | kind: 0 message, 1 greeting, 2 question, 3 answer |
 * | 4 | lengths of the names that follow, one byte each |
 * | ... | cluster (UTF-8), sender, receiver, channel (ASCII) |
 * | ... | body |
 */
export function encodePacket(header: PacketHeader, body: Uint8Array): Buffer {
  const { kind, cluster, from, to, channel } = header;
  const bytes = Buffer.allocUnsafe(packetOverhead(header) + body.length);
  bytes[0] = KINDS.indexOf(kind);
  let at = FIXED_BYTES;
  at += bytes[1] = bytes.write(cluster, at, 'utf8');
  at += bytes[2] = bytes.write(from, at, 'latin1');
  at += bytes[3] = bytes.write(to, at, 'latin1');
  at += bytes[4] = bytes.write(channel, at, 'latin1');
  bytes.set(body, at);
  return bytes;
}

/** Takes a packet apart; `null` for what is none. Never throws, whatever the bytes are. */
export function parsePacket(bytes: Buffer): Packet | null {
  const kind = KINDS[bytes[0] ?? KINDS.length];
  if (kind === undefined || bytes.length < FIXED_BYTES) return null;
  const [clusterLength, fromLength, toLength, channelLength] = [bytes[1]!, bytes[2]!, bytes[3]!, bytes[4]!];
  if (fromLength > MAX_NODE_ID_LENGTH || toLength > MAX_NODE_ID_LENGTH) return null;
  if (clusterLength === 0 || channelLength > MAX_CHANNEL_NAME_LENGTH) return null;
  const fromAt = FIXED_BYTES + clusterLength;
  const toAt = fromAt + fromLength;
  const channelAt = toAt + toLength;
  const bodyAt = channelAt + channelLength;
  if (bodyAt > bytes.length || !isUtf8(bytes.subarray(FIXED_BYTES, fromAt))) return null;
  const from = bytes.toString('latin1', fromAt, toAt);
  const to = bytes.toString('latin1', toAt, channelAt);
  const channel = bytes.toString('latin1', channelAt, bodyAt);
  if (!isNodeId(from) || !(kind === 'question' ? to === '' : isNodeId(to))) return null;
  if (!(kind === 'message' ? isChannelName(channel) : channel === '')) return null;
  // a view of type Uint8Array and not Buffer, so that decoded bytes are what the codec promises
  const body = new Uint8Array(bytes.buffer, bytes.byteOffset + bodyAt, bytes.length - bodyAt);
  return { kind, cluster: bytes.toString('utf8', FIXED_BYTES, fromAt), from, to, channel, body };
}
