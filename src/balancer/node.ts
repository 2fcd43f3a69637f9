/** The Node.js-only part of the balancer: an HMAC signer for sticky-session cookies. */
import { createHmac, createSecretKey, timingSafeEqual, type KeyObject } from 'node:crypto';
import { isBytes } from '../core/bytes.ts';
import { InvalidOptionError } from '../core/errors.ts';
import type { Signer } from './layers/sessions/cookie-token.ts';

/** Options of {@link hmacSigner}. */
export interface HmacSignerOptions {
  /**
   * Old secrets whose signatures are still valid, at most 3. To rotate the secret, first add the new one here on all
   * balancers. Then sign with the new one, and keep the old one here until its sessions end.
   *
   * @defaultValue none
   */
  readonly previous?: readonly (string | Uint8Array)[];
}

/** The minimum length of a secret: 128 bits, which cannot be brute-forced if they are random. */
const MIN_SECRET_BYTES = 16;
const MAX_PREVIOUS = 3;

/**
 * Signatures are truncated to half of the HMAC-SHA256 output, the minimum that RFC 2104, section 5, allows. That is
 * enough, since each guess costs an attacker a request.
 */
const SIGNATURE_BYTES = 16;

/** The label for key derivation, so that these signatures are not valid in other protocols that share the secret. */
const PURPOSE = 'quorate/balancer/sessions 1';

/**
 * Signs the cookies of `CookieSessions` with HMAC-SHA256. A signature has 22 characters and takes a few microseconds.
 *
 * @param secret - at least 16 random bytes, the same in all balancers
 * @throws InvalidOptionError
 */
export function hmacSigner(secret: string | Uint8Array, options: HmacSignerOptions = {}): Signer {
  const { previous = [] } = options;
  if (!Array.isArray(previous) || previous.length > MAX_PREVIOUS)
    throw new InvalidOptionError('previous', previous, `a list of at most ${MAX_PREVIOUS} secrets`);
  const key = deriveKey('secret', secret);
  const keys = [key, ...previous.map((candidate: string | Uint8Array, i) => deriveKey(`previous[${i}]`, candidate))];
  return {
    sign: (text) => signature(key, text),
    verify(text, received) {
      const bytes = Buffer.from(received);
      // Compare the encoded strings, not the decoded bytes, so that each signature has only one valid encoding.
      return keys.some((candidate) => {
        const expected = Buffer.from(signature(candidate, text));
        return expected.length === bytes.length && timingSafeEqual(expected, bytes);
      });
    },
  };
}

/** Derives the signing key. Errors reveal only the secret's length. */
function deriveKey(option: string, secret: string | Uint8Array): KeyObject {
  const isSecret = typeof secret === 'string' || isBytes(secret);
  const length = isSecret ? Buffer.byteLength(secret) : 0;
  if (length < MIN_SECRET_BYTES)
    throw new InvalidOptionError(`length of ${option}`, length, `at least ${MIN_SECRET_BYTES} bytes`);
  return createSecretKey(createHmac('sha256', secret).update(PURPOSE).digest());
}

function signature(key: KeyObject, text: string): string {
  return createHmac('sha256', key).update(text).digest().subarray(0, SIGNATURE_BYTES).toString('base64url');
}
