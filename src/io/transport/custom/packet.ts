import { ByteReader, ByteWriter } from '../../../base/codec/bytes.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';

/** A message with all that its receiver must know. */
export interface Packet {
  readonly from: NodeId;
  /** The address of the sender; empty when it has none. */
  readonly replyTo: string;
  readonly to: NodeId;
  readonly channel: string;
  readonly body: Uint8Array;
}

/** The first byte. */
const FORMAT = 1;

const writer = /* @__PURE__ */ new ByteWriter();

/** In memory of its own, which may be transferred. */
export function encodePacket({ from, replyTo, to, channel, body }: Packet): Uint8Array<ArrayBuffer> {
  writer.begin();
  writer.byte(FORMAT);
  for (const name of [from, replyTo, to, channel]) writer.ascii(name);
  writer.block(body);
  return writer.written().slice();
}

/** The packet in bytes from outside, whose body aliases them; `null` when they are none. */
export function parsePacket(bytes: Uint8Array): Packet | null {
  const reader = new ByteReader(bytes);
  try {
    if (reader.byte() !== FORMAT) return null;
    const [from, replyTo, to, channel] = [reader.ascii(), reader.ascii(), reader.ascii(), reader.ascii()];
    const packet = { from, replyTo, to, channel, body: reader.block() };
    reader.end();
    return isNodeId(packet.from) ? packet : null;
  } catch {
    return null;
  }
}
