import { messagePackCodec } from '../../../base/codec/messagepack.js';
import { MalformedError } from '../../../base/core/errors.js';
import { FEATURES } from '../../../base/core/features.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { StreamRefusal } from './byte-stream.js';
import type { RefusalReason } from './refusal.js';

/** The version of what is said on a connection, from the first byte on. */
export const PROTOCOL_VERSION = 1;

/**
 * What this version says that it can do. `ping`: it answers pings on a connection, and says that it is alive while it receives a
 * large frame.
 */
export const STREAM_FEATURES: readonly string[] = ['ping', ...FEATURES];

/** The size limit of a handshake frame, which bounds the memory that an unidentified peer can occupy. */
export const MAX_HELLO_BYTES = 4096;

/** The longest name of a cluster and the longest incarnation, in characters. */
export const MAX_LABEL_LENGTH = 256;

/** The length of a nonce: too many values for one to be drawn twice. */
export const NONCE_BYTES = 32;

/** The length of a proof, an HMAC with SHA-256. */
const PROOF_BYTES = 32;

/** What each side says of itself before anything else. The side that dialed speaks first. */
export interface Hello {
  readonly version: number;
  readonly cluster: string;
  readonly id: NodeId;
  /** Tells two runs of one node apart. */
  readonly incarnation: string;
  /** Whom the speaker believes to be at the other end. */
  readonly to: NodeId;
  /** The largest frame that the speaker accepts. */
  readonly maxFrameBytes: number;
  /** Drawn for this connection alone by a speaker that has a secret and asks for a proof; `null` without. */
  readonly nonce: Uint8Array | null;
  /** The sender's features. The first version neither sends nor reads this field. */
  readonly features: readonly string[];
  /** The DNS domain of a pod of a StatefulSet. Other nodes, and versions up to 0.2, send none. */
  readonly domain?: string;
}

/** A frame of the handshake. */
export type HandshakeFrame =
  | { readonly type: 'hello'; readonly hello: Hello }
  /** The speaker holds the secret. */
  | { readonly type: 'proof'; readonly proof: Uint8Array }
  /** The side that was dialed takes the connection on; only with a secret, without one its hello says so. */
  | { readonly type: 'welcome' }
  /** The speaker does not want to talk. */
  | { readonly type: 'refused'; readonly reason: string };

const codec = messagePackCodec({ maxDepth: 4, maxValues: 64 });

/** The body of a hello; without a nonce it has no such field. */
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

/** The body of the only, or last, frame of a side that does not want to talk. */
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
  const named = isWhole(version) && isLabel(cluster) && isNodeId(id) && isLabel(incarnation) && isNodeId(to);
  const proven = nonce === undefined || isBytes(nonce, NONCE_BYTES);
  if (!named || !isWhole(maxFrameBytes) || !proven || !areFeatures(features)) {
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
export function findForeigner(mine: Pick<Hello, 'version' | 'cluster'>, theirs: typeof mine): StreamRefusal | null {
  if (theirs.version !== mine.version) {
    return { reason: 'version', detail: `it speaks version ${theirs.version}, this node ${mine.version}` };
  }
  if (theirs.cluster !== mine.cluster) {
    const names = `${JSON.stringify(theirs.cluster)}, this node to ${JSON.stringify(mine.cluster)}`;
    return { reason: 'cluster', detail: `it belongs to cluster ${names}` };
  }
  return null;
}

/** Whether two DNS domains are equal, or one is short for the other, as `app.shop.svc` is for `app.shop.svc.cluster.local`. */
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

/** Whether a value from outside is a safe integer from 1. */
export function isWhole(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value > 0;
}

function isBytes(value: unknown, length: number): value is Uint8Array {
  return value instanceof Uint8Array && value.length === length;
}
