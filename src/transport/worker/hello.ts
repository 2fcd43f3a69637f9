/** The handshake of the transport over message ports, which connects worker threads. */
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { isClusterName } from '../cluster-name.ts';
import type { StreamRefusal } from '../stream/byte-stream.ts';
import { areFeatures, findIncompatibility, isPositiveInteger, MAX_HELLO_BYTES } from '../stream/hello.ts';

/** The version of the port protocol. */
export const PROTOCOL_VERSION = 1;

/**
 * The first packet from each side, sent when it starts listening. A hello sent before the peer listens may be lost
 * (browser workers drop it), so each side answers the first hello that it receives with another.
 */
export interface Hello {
  readonly version: number;
  readonly cluster: string;
  readonly id: NodeId;
  /** The node that the sender expects at the other end. */
  readonly to: NodeId;
  /** The largest message that the sender accepts, in bytes. */
  readonly maxMessageBytes: number;
  /** Whether this hello replies to the peer's hello. */
  readonly answer: boolean;
  /** The sender's features. */
  readonly features: readonly string[];
}

const codec = messagePackCodec({ maxDepth: 4, maxValues: 64 });

export function encodeHello(hello: Hello): Uint8Array {
  return codec.encode(hello);
}

/** Parses and validates an untrusted hello. @throws MalformedError */
export function parseHello(bytes: Uint8Array): Hello {
  if (bytes.length > MAX_HELLO_BYTES) throw new MalformedError(`a hello has at most ${MAX_HELLO_BYTES} bytes`);
  const value = codec.decode(bytes);
  if (typeof value !== 'object' || value === null) throw new MalformedError('a hello must be an object');
  const { version, cluster, id, to, maxMessageBytes, answer, features = [] } = value as Record<string, unknown>;
  const hasValidNames = isPositiveInteger(version) && isClusterName(cluster) && isNodeId(id) && isNodeId(to);
  if (!hasValidNames || !isPositiveInteger(maxMessageBytes) || typeof answer !== 'boolean' || !areFeatures(features)) {
    throw new MalformedError('a field of the hello is missing or invalid');
  }
  return { version, cluster, id, to, maxMessageBytes, answer, features };
}

/** Compares the hello of the other side with this side's: why it must be refused, or `null`. */
export function findMismatch(local: Hello, remote: Hello): StreamRefusal | null {
  const incompatibility = findIncompatibility(local, remote);
  if (incompatibility !== null) return incompatibility;
  if (remote.id !== local.to) {
    return { reason: 'unexpected-id', detail: `${local.to} was expected at the other end, and it is ${remote.id}` };
  }
  if (remote.to !== local.id) {
    return { reason: 'unexpected-id', detail: `${remote.id} expected ${remote.to} here, and this is ${local.id}` };
  }
  return null;
}
