/** Validates and normalizes the shared secrets with which transports authenticate their peers. */
import { isLoopback } from '../core/address.ts';
import { isBytes } from '../core/bytes.ts';
import { InvalidOptionError, QuorateError } from '../core/errors.ts';
import { encoder } from '../core/utf8.ts';

/** A shared secret: bytes, or a string, which is encoded as UTF-8. */
export type Secret = string | Uint8Array;

/** The minimum secret length. 128 random bits cannot be brute-forced. */
const MIN_BYTES = 16;

const BOM = Uint8Array.of(0xef, 0xbb, 0xbf);
const LINE_ENDINGS: readonly Uint8Array[] = [new Uint8Array(0), Uint8Array.of(0x0a), Uint8Array.of(0x0d, 0x0a)];

/**
 * Strips a leading byte-order mark and trailing line breaks, which files and environment variables often add. Returns
 * the secret unchanged if fewer than 16 bytes would remain.
 */
export function trimSecret(secret: Uint8Array): Uint8Array {
  const from = BOM.every((byte, at) => secret[at] === byte) ? BOM.length : 0;
  let to = secret.length;
  while (to > from && (secret[to - 1] === 0x0a || secret[to - 1] === 0x0d)) to--;
  return to - from < MIN_BYTES ? secret : secret.subarray(from, to);
}

/**
 * The other forms that a peer may have read for the same secret: with or without a byte-order mark and a trailing line
 * break. All are at least 16 bytes long.
 */
export function secretVariants(secret: Uint8Array): Uint8Array<ArrayBuffer>[] {
  const text = trimSecret(secret);
  const forms = [new Uint8Array(0), BOM].flatMap((mark) =>
    LINE_ENDINGS.map((end) => Uint8Array.of(...mark, ...text, ...end)),
  );
  return forms.filter((form) => form.length !== secret.length || form.some((byte, at) => byte !== secret[at]));
}

/** The bytes of each secret in the option `secret`. @throws InvalidOptionError, which never includes a secret */
export function checkSecrets(option: unknown, max = 4): [Uint8Array<ArrayBuffer>, ...Uint8Array<ArrayBuffer>[]] {
  const list: readonly unknown[] = Array.isArray(option) ? option : [option];
  const [first, ...others] = list.map(checkSecret);
  if (first !== undefined && list.length <= max) return [first, ...others];
  throw new InvalidOptionError('secret', `a list of ${list.length}`, `one secret, or 1 to ${max} of them`);
}

/** A copy of the bytes of one secret. @throws InvalidOptionError, which never includes the secret */
export function checkSecret(secret: unknown): Uint8Array<ArrayBuffer> {
  const bytes = typeof secret === 'string' ? encoder.encode(secret) : secret;
  if (isBytes(bytes) && bytes.length >= MIN_BYTES) return new Uint8Array(bytes);
  const description = isBytes(bytes) ? `${bytes.length} bytes long` : `of type ${typeof secret}`;
  const allowed = `a string or bytes, at least ${MIN_BYTES} bytes long: use 32 random bytes`;
  throw new InvalidOptionError('secret', description, allowed);
}

interface SecurityOptions {
  readonly secret?: Secret | readonly Secret[] | null | undefined;
  readonly tls?: { readonly clientCertificates?: boolean | undefined } | undefined;
}

/**
 * Requires a secret, client certificates or an explicit `secret: null`, unless all hosts are loopback.
 *
 * @throws QuorateError with code `invalid-option` if other machines could connect without authentication
 */
export function requireProtection({ secret, tls }: SecurityOptions, hosts: readonly string[]): void {
  if (secret !== undefined || (tls !== undefined && tls.clientCertificates !== false)) return;
  const exposedHost = hosts.find((host) => !isLoopback(host));
  if (exposedHost === undefined) return;
  throw new QuorateError(
    'invalid-option',
    `secret is not set, so anyone who reaches ${exposedHost} could read and change the data; give all nodes the same ` +
      'option secret or --secret-file (make one with openssl rand -base64 32), or tls with client certificates. ' +
      'On a trusted network, pass secret: null or --no-secret',
  );
}

/**
 * Like {@link requireProtection}, but only if the options contain `secret: undefined`, which usually comes from an unset
 * environment variable. A bare transport may leave the option out.
 */
export function refuseUnsetSecret(options: SecurityOptions, host: string | undefined): void {
  if ('secret' in options && host !== undefined) requireProtection(options, [host]);
}
