/** Authenticates UDP datagrams with the cluster's shared secret. */
import { createHmac, createSecretKey, timingSafeEqual, type KeyObject } from 'node:crypto';
import { systemNow } from '../../core/system.ts';
import { secretVariants } from '../secrets.ts';
import { TAG_BYTES } from './datagram.ts';

/**
 * A domain separation label for key derivation, so that our authentication tags are useless in another protocol that
 * shares the secret.
 */
const PURPOSE = 'quorate/transport/udp 1';

/**
 * A datagram that matches no secret is also checked against each secret's variants (with or without a BOM or trailing
 * newline). If those fail too, they are skipped for this long. This limits the CPU cost of a flood of invalid
 * datagrams.
 */
const VARIANT_RETRY_MS = 1000;

/**
 * Tags datagrams with HMAC-SHA256 (RFC 2104) over all preceding bytes, truncated to 16 bytes to leave more space for
 * the message. That is the minimum that section 5 recommends, and is enough: tags cannot be guessed offline, and each
 * guess has a chance of one in 2^128. The first secret signs, and all secrets verify.
 */
export class Authenticator {
  readonly #keys: [KeyObject, ...KeyObject[]];
  /** Keys for the secrets' variants (see `secretVariants`) that no datagram has used yet. */
  readonly #variantKeys: KeyObject[];
  readonly #now: () => number;
  #nextVariantCheckAt = Number.NEGATIVE_INFINITY;

  /** @param now - monotonic milliseconds */
  constructor(secrets: readonly [Uint8Array, ...Uint8Array[]], now: () => number = systemNow) {
    const [first, ...others] = secrets;
    this.#keys = [deriveKey(first), ...others.map(deriveKey)];
    this.#variantKeys = secrets.flatMap(secretVariants).map(deriveKey);
    this.#now = now;
  }

  /** Fills in the tag at the end of a datagram. */
  sign(datagram: Uint8Array): void {
    const end = datagram.length - TAG_BYTES;
    datagram.set(computeTag(this.#keys[0], datagram.subarray(0, end)), end);
  }

  /** Whether the trailing tag is valid. Comparisons run in constant time. */
  verify(datagram: Uint8Array): boolean {
    const end = datagram.length - TAG_BYTES;
    const [content, tag] = [datagram.subarray(0, end), datagram.subarray(end)];
    const matches = (key: KeyObject): boolean => timingSafeEqual(computeTag(key, content), tag);
    return this.#keys.some(matches) || this.#tryVariants(matches);
  }

  #tryVariants(matches: (key: KeyObject) => boolean): boolean {
    if (this.#now() < this.#nextVariantCheckAt) return false;
    const found = this.#variantKeys.findIndex(matches);
    if (found < 0) this.#nextVariantCheckAt = this.#now() + VARIANT_RETRY_MS;
    else this.#keys.push(...this.#variantKeys.splice(found, 1));
    return found >= 0;
  }
}

function deriveKey(secret: Uint8Array): KeyObject {
  return createSecretKey(createHmac('sha256', secret).update(PURPOSE).digest());
}

function computeTag(key: KeyObject, bytes: Uint8Array): Uint8Array {
  return createHmac('sha256', key).update(bytes).digest().subarray(0, TAG_BYTES);
}
