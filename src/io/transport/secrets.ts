/** Validates and normalizes the shared secrets with which transports authenticate their peers. */
import { isLoopback } from '../../base/core/address.ts';
import { isBytes } from '../../base/core/bytes.ts';
import { InvalidOptionError } from '../../base/core/errors.ts';
import { warn, type LogOptions } from '../../base/core/report.ts';
import { encoder } from '../../base/core/utf8.ts';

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

interface SecurityOptions extends LogOptions {
  readonly secret?: unknown;
  readonly listen?: unknown;
  readonly tls?: unknown;
}

/** Whether the option `secret` is present but `undefined`. */
export function hasUnsetSecret(options: SecurityOptions): boolean {
  return 'secret' in options && options.secret === undefined;
}

/**
 * Warns if the options contain `secret: undefined`, which usually means an unset environment variable. There is no
 * warning if the node listens only on loopback, or requires client certificates.
 */
export function warnOfUnsetSecret(options: SecurityOptions): void {
  if (!hasUnsetSecret(options)) return;
  const { host } = Object(options.listen) as { readonly host?: unknown };
  const { ca, clientCertificates } = Object(options.tls) as Record<string, unknown>;
  if (typeof host !== 'string' || isLoopback(host) || (ca !== undefined && clientCertificates !== false)) return;
  const problem = `the option secret is undefined, so anyone who reaches ${host} can act as a node`;
  warn(options, 'unsafe-setting', `${problem}; set the secret, or leave the option out on a trusted network`);
}
