/** The wire format of a custom transport: a format byte, the routing fields, and the encoded message. */
import { ByteReader, ByteWriter } from '../../core/codec/bytes.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { MAX_CLUSTER_BYTES } from '../cluster-name.ts';

/** An encoded message with its routing fields. */
export interface Packet {
  /** The name of the sender's cluster, if it has one. */
  readonly cluster?: string | null;
  readonly from: NodeId;
  /** The address of the sender; empty when it has none. */
  readonly replyTo: string;
  readonly to: NodeId;
  readonly channel: string;
  readonly body: Uint8Array;
}

/** The first byte of a packet without a cluster name. */
const FORMAT_WITHOUT_CLUSTER = 1;

/** The first byte of a packet with a cluster name. */
const FORMAT_WITH_CLUSTER = 2;

const writer = /* @__PURE__ */ new ByteWriter();

/** Encodes a packet into a new buffer, so that the user's `send` function can transfer the buffer to another thread. */
export function encodePacket({ cluster = null, from, replyTo, to, channel, body }: Packet): Uint8Array<ArrayBuffer> {
  writer.begin();
  writer.byte(cluster === null ? FORMAT_WITHOUT_CLUSTER : FORMAT_WITH_CLUSTER);
  if (cluster !== null) writer.text(cluster);
  for (const name of [from, replyTo, to, channel]) writer.ascii(name);
  writer.block(body);
  return writer.written().slice();
}

/** Whether a packet can begin with this byte. */
export function isPacketFormat(byte: number): boolean {
  return byte === FORMAT_WITHOUT_CLUSTER || byte === FORMAT_WITH_CLUSTER;
}

/** The bytes of a buffer or a view, even from another realm; `null` for any other value. */
export function asByteArray(value: unknown): Uint8Array | null {
  if (value instanceof Uint8Array) return value;
  if (ArrayBuffer.isView(value)) return new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
  return Object.prototype.toString.call(value).endsWith('ArrayBuffer]') ? new Uint8Array(value as ArrayBuffer) : null;
}

/** Parses untrusted bytes; `null` if they are not a packet. The body is a view of them. */
export function parsePacket(bytes: Uint8Array): Packet | null {
  const reader = new ByteReader(bytes);
  try {
    const format = reader.byte();
    if (!isPacketFormat(format)) return null;
    const packet = {
      cluster: format === FORMAT_WITH_CLUSTER ? reader.text() : null,
      from: reader.ascii(),
      replyTo: reader.ascii(),
      to: reader.ascii(),
      channel: reader.ascii(),
      body: reader.block(),
    };
    reader.end();
    return isNodeId(packet.from) && (packet.cluster ?? '').length <= MAX_CLUSTER_BYTES ? packet : null;
  } catch {
    return null;
  }
}
