/** Encodes and parses the frames of the connection handshake. */
import { messagePackCodec } from '../../core/codec/messagepack.ts';
import { MalformedError } from '../../core/errors.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { FEATURES } from '../features.ts';
import type { StreamRefusal } from './byte-stream.ts';
import type { RefusalReason } from './refusal.ts';

/** The version of the wire protocol, including the handshake. */
export const PROTOCOL_VERSION = 1;

/** The feature of a node that answers requests for receipts. Previous release: it refuses them as malformed. */
export const RECEIPTS_FEATURE = 'receipts';

/** The features that every node announces. Previous release: it pings only a peer that lists `ping`. */
export const STREAM_FEATURES: readonly string[] = ['ping', RECEIPTS_FEATURE, ...FEATURES];

/** The feature of a node that has a secret and offers to encrypt this connection with it. */
export const ENCRYPTION_FEATURE = 'encryption';

/** The size limit of a handshake frame, which bounds the memory that an unidentified peer can occupy. */
export const MAX_HELLO_BYTES = 4096;

/** The longest name of a cluster and the longest incarnation, in characters. */
export const MAX_LABEL_LENGTH = 256;

/** The length of a nonce, large enough that random nonces never repeat. */
export const NONCE_BYTES = 32;

/** The length of a proof, an HMAC with SHA-256. */
const PROOF_BYTES = 32;

/** The first frame from each side, which identifies it. The dialer sends its hello first. */
export interface Hello {
  readonly version: number;
  readonly cluster: string;
  readonly id: NodeId;
  /** Distinguishes restarts of the same node. */
  readonly incarnation: string;
  /** The node that the sender expects at the other end. */
  readonly to: NodeId;
  /** The largest frame that the sender accepts. */
  readonly maxFrameBytes: number;
  /** A random per-connection challenge; `null` if the sender has no secret. */
  readonly nonce: Uint8Array | null;
  /** The sender's features. */
  readonly features: readonly string[];
  /** The DNS domain of a pod of a StatefulSet. Other nodes send none. */
  readonly domain?: string;
}

/** A frame of the handshake. */
export type HandshakeFrame =
  | { readonly type: 'hello'; readonly hello: Hello }
  /** Proves that the sender holds the secret. */
  | { readonly type: 'proof'; readonly proof: Uint8Array }
  /** The acceptor accepts the connection. Sent only with a secret; otherwise its hello does this. */
  | { readonly type: 'welcome' }
  /** The sender refuses the connection. */
  | { readonly type: 'refused'; readonly reason: string };

const codec = messagePackCodec({ maxDepth: 4, maxValues: 64 });

/** Encodes a hello, omitting the `nonce` field if it is `null`. */
export function encodeHello({ nonce, ...fields }: Hello): Uint8Array {
  return codec.encode({ type: 'hello', ...fields, ...(nonce === null ? {} : { nonce }) });
}

/** The body of a proof. */
export function encodeProof(proof: Uint8Array): Uint8Array {
  return codec.encode({ type: 'proof', proof });
}

/** The body of a welcome. */
export function encodeWelcome(): Uint8Array {
  return codec.encode({ type: 'welcome' });
}

/** The body of a refusal, which is the sender's last frame. */
export function encodeRefusal(reason: RefusalReason): Uint8Array {
  return codec.encode({ type: 'refused', reason });
}

/**
 * Reads the body of a frame of a handshake. Fields that it does not know are ignored.
 *
 * @throws MalformedError
 */
export function parseHandshakeFrame(body: Uint8Array): HandshakeFrame {
  const value = codec.decode(body);
  if (typeof value !== 'object' || value === null) throw new MalformedError('a handshake frame must be an object');
  const fields = value as Record<string, unknown>;
  if (fields.type === 'hello') return { type: 'hello', hello: parseHello(fields) };
  if (fields.type === 'proof' && isBytes(fields.proof, PROOF_BYTES)) return { type: 'proof', proof: fields.proof };
  if (fields.type === 'welcome') return { type: 'welcome' };
  if (fields.type === 'refused') {
    return { type: 'refused', reason: isLabel(fields.reason) ? fields.reason : 'no reason given' };
  }
  throw new MalformedError('the type or a field of a handshake frame is wrong');
}

function parseHello(fields: Record<string, unknown>): Hello {
  const { version, cluster, id, incarnation, to, maxFrameBytes, nonce, features = [], domain } = fields;
  const hasValidNames =
    isPositiveInteger(version) && isLabel(cluster) && isNodeId(id) && isLabel(incarnation) && isNodeId(to);
  const hasValidNonce = nonce === undefined || isBytes(nonce, NONCE_BYTES);
  if (!hasValidNames || !isPositiveInteger(maxFrameBytes) || !hasValidNonce || !areFeatures(features)) {
    throw new MalformedError('a field of the hello is missing or invalid');
  }
  return {
    version,
    cluster,
    id,
    incarnation,
    to,
    maxFrameBytes,
    nonce: nonce ?? null,
    features,
    ...(isLabel(domain) && { domain }),
  };
}

/** Why the other side is refused when it has another version or cluster; otherwise `null`. */
export function findIncompatibility(
  local: Pick<Hello, 'version' | 'cluster'>,
  remote: typeof local,
): StreamRefusal | null {
  if (remote.version !== local.version) {
    return { reason: 'version', detail: `it speaks version ${remote.version}, this node ${local.version}` };
  }
  if (remote.cluster !== local.cluster) {
    const names = `${JSON.stringify(remote.cluster)}, this node to ${JSON.stringify(local.cluster)}`;
    return { reason: 'cluster', detail: `it belongs to cluster ${names}` };
  }
  return null;
}

/**
 * Whether two DNS domains are equal, or one is short for the other, as `app.shop.svc` is for
 * `app.shop.svc.cluster.local`.
 */
export function isSameDomain(a: string, b: string): boolean {
  return a === b || a.startsWith(`${b}.`) || b.startsWith(`${a}.`);
}

/** Whether an untrusted value is a list of feature names. Unknown names are allowed. */
export function areFeatures(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every(isLabel);
}

function isLabel(value: unknown): value is string {
  return typeof value === 'string' && value.length > 0 && value.length <= MAX_LABEL_LENGTH;
}

/** Whether an untrusted value is a positive safe integer. */
export function isPositiveInteger(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

function isBytes(value: unknown, length: number): value is Uint8Array {
  return value instanceof Uint8Array && value.length === length;
}
