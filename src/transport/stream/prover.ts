/**
 * Shared-secret authentication for the connection handshake. Each side proves that it knows the secret by sending an
 * HMAC (the proof) of both sides' first frames (the hellos). An HMAC of the same bytes under another label is the key
 * with which that side encrypts. The hellos hold fresh nonces, so each connection has its own keys.
 */
import { InvalidOptionError } from '../../core/errors.ts';
import { encoder } from '../../core/utf8.ts';
import { checkSecrets, secretVariants, type Secret } from '../secrets.ts';

/** The side of a connection that a proof is for. A proof for one side is not valid for the other. */
export type Role = 'dialer' | 'acceptor';

/** Proves that this side holds the secret, and checks the proofs of others. */
export interface Prover {
  /** Computes a role's proof and encryption key for a transcript. */
  sign(role: Role, transcript: Transcript): Promise<{ readonly proof: Uint8Array; readonly key: Uint8Array }>;
  /** Returns the role's encryption key if its proof is valid under an accepted secret, and otherwise `null`. */
  verify(role: Role, transcript: Transcript, proof: Uint8Array): Promise<Uint8Array | null>;
}

/** The hellos of both sides, as the bytes that were sent. */
export interface Transcript {
  readonly dialer: Uint8Array;
  readonly acceptor: Uint8Array;
}

const HMAC = { name: 'HMAC', hash: 'SHA-256' };

/**
 * The prover for the option `secret`; `null` when there is none. With several secrets, the first signs and all verify.
 *
 * Uses the platform's HMAC-SHA256 (RFC 2104): its `verify` compares in constant time.
 *
 * @throws InvalidOptionError
 */
export function createProver(option: Secret | readonly Secret[] | null): Prover | null {
  if (option === null) return null;
  const checked = checkSecrets(option);
  const subtle = platformCrypto();
  const createLazyKeyLoader = (secrets: readonly Uint8Array<ArrayBuffer>[]): (() => Promise<CryptoKey[]>) => {
    let imported: Promise<CryptoKey[]> | null = null;
    const importKey = (bytes: Uint8Array<ArrayBuffer>): Promise<CryptoKey> =>
      subtle.importKey('raw', bytes, HMAC, false, ['sign', 'verify']);
    return () => (imported ??= Promise.all(secrets.map(importKey)));
  };
  const keys = createLazyKeyLoader(checked);
  const variantKeys = createLazyKeyLoader(checked.flatMap(secretVariants));
  const mac = async (secret: CryptoKey, ...input: Parameters<typeof signedBytes>): Promise<Uint8Array> =>
    new Uint8Array(await subtle.sign('HMAC', secret, signedBytes(...input)));
  return {
    async sign(role, transcript) {
      const first = (await keys())[0]!;
      const [proof, key] = await Promise.all([
        mac(first, 'handshake', role, transcript),
        mac(first, 'encryption', role, transcript),
      ]);
      return { proof, key };
    },
    async verify(role, transcript, proof) {
      const bytes = signedBytes('handshake', role, transcript);
      const findMatch = async (candidates: readonly CryptoKey[]): Promise<CryptoKey | undefined> => {
        const matches = candidates.map((key) => subtle.verify('HMAC', key, new Uint8Array(proof), bytes));
        return candidates[(await Promise.all(matches)).indexOf(true)];
      };
      const secret = (await findMatch(await keys())) ?? (await findMatch(await variantKeys()));
      return secret === undefined ? null : mac(secret, 'encryption', role, transcript);
    },
  };
}

/** The label, then each hello with a length prefix, so that different transcripts never produce the same bytes. */
function signedBytes(
  purpose: 'handshake' | 'encryption',
  role: Role,
  { dialer, acceptor }: Transcript,
): Uint8Array<ArrayBuffer> {
  const label = encoder.encode(`quorate ${purpose} 1 ${role}\0`);
  const bytes = new Uint8Array(label.length + 8 + dialer.length + acceptor.length);
  const view = new DataView(bytes.buffer);
  bytes.set(label);
  view.setUint32(label.length, dialer.length);
  bytes.set(dialer, label.length + 4);
  view.setUint32(label.length + 4 + dialer.length, acceptor.length);
  bytes.set(acceptor, label.length + 8 + dialer.length);
  return bytes;
}

function platformCrypto(): SubtleCrypto {
  const { subtle } = crypto as { subtle?: SubtleCrypto };
  if (subtle !== undefined) return subtle;
  const remedy = 'left out where the platform has no crypto.subtle: browsers have it only on HTTPS and localhost pages';
  throw new InvalidOptionError('secret', 'given', remedy);
}
