/**
 * The handshake that starts each connection between two nodes. The dialer is the side that connected, and the acceptor
 * is the side that listened.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { ByteStream, CertificateNames, PeerCertificate, StreamRefusal } from './byte-stream.ts';
import type { Cipher, SessionKeys } from './cipher.ts';
import {
  encodeHello,
  encodeProof,
  encodeWelcome,
  ENCRYPTION_FEATURE,
  findIncompatibility,
  isSameDomain,
  NONCE_BYTES,
  parseHandshakeFrame,
  PROTOCOL_VERSION,
  STREAM_FEATURES,
  type HandshakeFrame,
  type Hello,
} from './hello.ts';
import { NOT_ADMITTED } from './problem.ts';
import type { Prover, Role, Transcript } from './prover.ts';
import type { RefusalReason } from './refusal.ts';

/** The local node's identity and credentials for a {@link Handshake}. */
export interface LocalIdentity {
  readonly id: NodeId;
  readonly cluster: string;
  /**
   * The DNS domain of a Kubernetes pod. It distinguishes a StatefulSet from a clone that has the same cluster name, ids
   * and secret.
   */
  readonly domain?: string | undefined;
  readonly incarnation: string;
  readonly maxFrameBytes: number;
  /** Creates and verifies proofs of the shared secret; `null` if this side has no secret. */
  readonly prover: Prover | null;
  /** Encrypts connections that have a secret. Absent in browsers, which have no synchronous cipher. */
  readonly Cipher?: new (keys: SessionKeys) => Cipher;
}

/** The result of handling a frame from the other side. */
export type Verdict =
  /** Send these bodies and wait for the next frame. */
  | { readonly type: 'continue'; readonly send: readonly Uint8Array[] }
  /** The handshake succeeded. The acceptor completes it by sending {@link Handshake.acceptance}. */
  | { readonly type: 'accepted'; readonly hello: Hello }
  | Refusal;

/** Why the connection must end. */
export interface Refusal {
  readonly type: 'refused';
  readonly reason: RefusalReason;
  readonly detail: string;
  readonly cause?: unknown;
  /** Whether the other side waits for an answer, which can then carry the reason. */
  readonly notifyPeer: boolean;
}

/**
 * One side's handshake state machine. It does no I/O: it takes frame bodies and returns verdicts.
 *
 * Without a secret, the dialer sends a hello, and the acceptor's hello accepts the connection. With a secret, three
 * more frames follow: the acceptor's proof, the dialer's proof, and the acceptor's welcome. A proof is an HMAC over the
 * exact bytes of both hellos, which cover the cluster, ids, incarnations and both nonces. So a proof is invalid for
 * another connection, for the other role, or if a hello was tampered with. The acceptor proves first, so that a dialer
 * never sends a proof to a peer without the secret. Each side waits while the other computes; a frame that arrives
 * meanwhile is a protocol error.
 *
 * If both hellos offer encryption, everything after the welcome is encrypted. The proofs cover the offers, so nobody
 * can remove one in transit. Previous release: it makes no offer, so connections with it stay plain.
 */
export class Handshake {
  /**
   * Whether the dialer has sent its last handshake frame, so that the peer may already have accepted the connection.
   */
  hasSentLastFrame = false;
  /** The id that the peer claims, if it is proven or this side has no way to verify it. For logs. */
  claimedId: NodeId | null = null;
  /** The reason that the peer gave for refusing this node. Untrusted. */
  peerRefusalReason: string | null = null;
  readonly #local: LocalIdentity;
  readonly #dialedId: NodeId | null;
  readonly #certificate: () => PeerCertificate | null;
  readonly #stream: Pick<ByteStream, 'admit'>;
  #expectedFrame: HandshakeFrame['type'] | 'nothing' = 'hello';
  #localHello: Uint8Array | null = null;
  #remoteHello: Hello | null = null;
  #transcript: Transcript | null = null;
  #offersEncryption = false;
  #sendingKey: Uint8Array | null = null;
  #receivingKey: Uint8Array | null = null;

  /**
   * @param dialed - the node that this side dialed; `null` for an incoming connection
   * @param certificate - returns the peer's certificate; called once its hello has arrived
   * @param stream - has the last word on a peer that has passed all other checks
   */
  constructor(
    local: LocalIdentity,
    dialed: NodeId | null,
    certificate: () => PeerCertificate | null,
    stream: Pick<ByteStream, 'admit'> = {},
  ) {
    this.#stream = stream;
    this.#local = local;
    this.#dialedId = dialed;
    this.#certificate = certificate;
  }

  /** The id in the peer's hello, verified or not; `null` until the hello has arrived. */
  get remoteId(): NodeId | null {
    return this.#remoteHello?.id ?? null;
  }

  /** The first frame of the side that dialed. */
  start(dialed: NodeId): Uint8Array {
    this.#localHello = this.#hello(dialed);
    this.hasSentLastFrame = this.#local.prover === null;
    return this.#localHello;
  }

  /** The frame with which the acceptor completes the handshake, after the verdict `accepted`. */
  acceptance(): Uint8Array {
    return this.#local.prover === null ? this.#hello(this.#remoteHello!.id) : encodeWelcome();
  }

  /** Creates the connection's cipher, after the verdict `accepted`; `null` unless both sides offered encryption. */
  createCipher(): Cipher | null {
    if (!this.#offersEncryption || !this.#remoteHello!.features.includes(ENCRYPTION_FEATURE)) return null;
    return new this.#local.Cipher!({ sending: this.#sendingKey!, receiving: this.#receivingKey! });
  }

  /** Handles a frame from the peer. Returns a promise only if it must wait for a proof or `admit`. Never rejects. */
  receive(body: Uint8Array): Verdict | Promise<Verdict> {
    const expected = this.#expectedFrame;
    this.#expectedFrame = 'nothing';
    let frame: HandshakeFrame;
    try {
      frame = parseHandshakeFrame(body);
    } catch (cause) {
      return { type: 'refused', reason: 'malformed', detail: 'its hello is malformed', cause, notifyPeer: false };
    }
    if (frame.type === 'refused') {
      this.peerRefusalReason = frame.reason;
      if (frame.reason === 'not-admitted')
        return this.#refuse(frame.reason, `${NOT_ADMITTED.message}; ${NOT_ADMITTED.remedy}`, false);
      return this.#refuse('refused-by-peer', `the reason it gave is: ${frame.reason}`, false);
    }
    if (frame.type !== expected) return this.#refuse('malformed', `it sent ${frame.type} out of turn`, false);
    if (frame.type === 'welcome') return { type: 'accepted', hello: this.#remoteHello! };
    const verdict = frame.type === 'hello' ? this.#onHello(frame.hello, body) : this.#onProof(frame.proof);
    if (!(verdict instanceof Promise)) return verdict;
    const refusal = (): Refusal => this.#refuse('unauthenticated', 'this node cannot compute the proof of the secret');
    return verdict.catch((cause: unknown) => ({ ...refusal(), cause }));
  }

  #onHello(hello: Hello, body: Uint8Array): Verdict | Promise<Verdict> {
    this.#remoteHello = hello;
    const { prover } = this.#local;
    const certificate = this.#certificate();
    if (prover === null && certificate === null && !this.#stream.admit) this.claimedId = hello.id;
    const mismatch =
      findIncompatibility({ version: PROTOCOL_VERSION, cluster: this.#local.cluster }, hello) ??
      findMismatch(this.#local, hello, this.#dialedId) ??
      findCertificateMismatch(hello.id, certificate) ??
      compareSecrets(prover !== null, hello.nonce !== null);
    if (mismatch !== null) return this.#refuse(mismatch.reason, mismatch.detail);
    if (prover === null) return this.#accept(hello);
    this.#expectedFrame = 'proof';
    if (this.#dialedId !== null) {
      this.#transcript = { dialer: this.#localHello!, acceptor: body };
      return { type: 'continue', send: [] };
    }
    this.#localHello = this.#hello(hello.id);
    this.#transcript = { dialer: body, acceptor: this.#localHello };
    return this.#prove(prover, 'acceptor', [this.#localHello]);
  }

  async #onProof(proof: Uint8Array): Promise<Verdict> {
    const prover = this.#local.prover!;
    this.#receivingKey = await prover.verify(this.#dialedId === null ? 'dialer' : 'acceptor', this.#transcript!, proof);
    if (this.#receivingKey === null) {
      return this.#refuse(
        'unauthenticated',
        'its proof is wrong: it has another secret, or replays a recorded handshake',
      );
    }
    if (this.#dialedId === null) return this.#accept(this.#remoteHello!);
    const verdict = await this.#prove(prover, 'dialer', []);
    this.#expectedFrame = 'welcome';
    this.hasSentLastFrame = true;
    return verdict;
  }

  #accept(hello: Hello): Verdict | Promise<Verdict> {
    const accepted = { type: 'accepted', hello } as const;
    const admission = this.#stream.admit?.(hello.id);
    return (
      admission?.then((refusal) => (refusal ? this.#refuse(refusal.reason, refusal.detail) : accepted)) ?? accepted
    );
  }

  async #prove(prover: Prover, role: Role, before: readonly Uint8Array[]): Promise<Verdict> {
    const { proof, key } = await prover.sign(role, this.#transcript!);
    this.#sendingKey = key;
    return { type: 'continue', send: [...before, encodeProof(proof)] };
  }

  #hello(to: NodeId): Uint8Array {
    const { id, cluster, incarnation, maxFrameBytes, prover, Cipher, domain } = this.#local;
    const nonce = prover === null ? null : crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
    // A dialer that has checked the peer's certificate for its id has TLS from end to end, and need not encrypt twice.
    const hasTls = this.#dialedId !== null && this.#certificate() !== null;
    this.#offersEncryption = prover !== null && Cipher !== undefined && !hasTls;
    const features = this.#offersEncryption ? [...STREAM_FEATURES, ENCRYPTION_FEATURE] : STREAM_FEATURES;
    return encodeHello({
      version: PROTOCOL_VERSION,
      id,
      cluster,
      incarnation,
      to,
      maxFrameBytes,
      nonce,
      features,
      ...(domain && { domain }),
    });
  }

  /**
   * Builds the verdict that rejects the peer. By default the reason is sent to the peer, unless this side dialed
   * without a secret: the peer has then finished its handshake and expects no more handshake frames.
   */
  #refuse(
    reason: RefusalReason,
    detail: string,
    notifyPeer = this.#dialedId === null || this.#local.prover !== null,
  ): Refusal {
    return { type: 'refused', reason, detail, notifyPeer };
  }
}

/** Compares the hello of the other side with this side's: why it must be refused, or `null`. */
function findMismatch(local: LocalIdentity, remote: Hello, dialed: NodeId | null): StreamRefusal | null {
  if (local.domain && remote.domain && !isSameDomain(local.domain, remote.domain)) {
    const problem = `it is a pod of ${JSON.stringify(remote.domain)}, and this is one of "${local.domain}"`;
    return { reason: 'unexpected-id', detail: `${problem}; to move a set, restart all its pods` };
  }
  if (remote.id === local.id) return { reason: 'own-id', detail: `it has the id of this node, ${local.id}` };
  if (dialed !== null && remote.id !== dialed) {
    return { reason: 'unexpected-id', detail: `${dialed} was expected there, and ${remote.id} answered` };
  }
  if (remote.to !== local.id) {
    return { reason: 'unexpected-id', detail: `${remote.id} expected ${remote.to} here, and this is ${local.id}` };
  }
  return null;
}

/** Returns a refusal if the peer's certificate is invalid or does not name the claimed id; otherwise `null`. */
export function findCertificateMismatch(id: NodeId, certificate: PeerCertificate | null): StreamRefusal | null {
  if (certificate === null) return null;
  if (certificate.problem !== null) return { reason: 'certificate', detail: certificate.problem };
  const { ids, hosts } = certificate.names;
  if (namesNode(certificate.names, id)) return null;
  const names = [...hosts, ...ids].map((name) => JSON.stringify(name)).join(', ') || 'nobody';
  return { reason: 'certificate', detail: `its certificate names ${names.slice(0, 200)}, not ${id}` };
}

/** The suffix that a client's id adds to the name in its certificate. */
const CLIENT_SUFFIX = /\/client-[\da-f-]{36}$/;

/** Whether a certificate names a node: by its id, or by the `NAME` of a client `NAME/client-UUID`. */
export function namesNode({ ids, hosts }: CertificateNames, id: NodeId): boolean {
  return [id, id.replace(CLIENT_SUFFIX, '')].some((name) => ids.includes(name) || hosts.includes(name.toLowerCase()));
}

function compareSecrets(local: boolean, remote: boolean): StreamRefusal | null {
  if (local === remote) return null;
  const detail = local ? 'it has no secret, and this node has one' : 'it has a secret, and this node has none';
  return { reason: 'unauthenticated', detail: `${detail}; give all nodes of the cluster the same secret` };
}
