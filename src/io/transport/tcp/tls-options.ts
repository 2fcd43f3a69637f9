import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { isBytes } from '../../../base/core/bytes.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import type { NodeId } from '../../../base/core/node-id.js';
import { checkOptionKeys, checkOptions } from '../../../base/core/options.js';
import { pemText } from '../../../base/core/pem.js';
import { namesNode } from '../stream/handshake.js';
import { namesIn } from './certificate.js';

/** Text or bytes in the PEM form, in UTF-8 or UTF-16. Variables of the environment may have `\n`, or spaces, where lines end. */
export type Pem = string | Uint8Array;

/**
 * TLS, and who is believed. Versions 1.2 and 1.3 are spoken. All certificates of a cluster are made by authorities of
 * its own, never by public ones: whoever has a certificate of such an authority is the node that it names.
 *
 * A certificate names a node by a DNS name that is the id, or by a URI `quorate:ID`, among its subject alternative
 * names; where it has neither, by the common name of its subject. It may name several.
 */
export interface TlsOptions {
  /** The certificate of this node, followed by those between it and the authority, if any. */
  readonly cert?: Pem;
  /** The private key of that certificate, not encrypted. */
  readonly key?: Pem;
  /** The authorities whose certificates are accepted. Those of the system are not. */
  readonly ca: Pem | readonly Pem[];
  /**
   * Whether the side that dials shows a certificate too (mutual TLS), and is the node that it names. Without it only the
   * side that was dialed is known; give a `secret` then, or serve whoever comes. All nodes must have the same. A client
   * needs no `cert` and `key` without it.
   *
   * @defaultValue true: in a cluster nobody is anonymous
   */
  readonly clientCertificates?: boolean;
}

/** {@link TlsOptions}, checked, in the form that Node takes. */
export interface CheckedTls {
  readonly clientCertificates: boolean;
  readonly context: {
    readonly cert?: string;
    readonly key?: string;
    readonly ca: string[];
    readonly minVersion: 'TLSv1.2';
  };
}

/**
 * @param listens - whether others dial this node, which then needs a certificate
 * @throws InvalidOptionError, which never repeats a key
 */
export function checkTls(id: NodeId, tls: TlsOptions, listens: boolean): CheckedTls {
  checkOptionKeys('tls', checkOptions('tls', tls, 'an object { cert, key, ca }'), 'cert key ca clientCertificates');
  const ca = checkAuthorities(tls.ca);
  const clientCertificates = tls.clientCertificates ?? true;
  const context = { ca, minVersion: 'TLSv1.2' } as const;
  if (!listens && !clientCertificates && tls.cert === undefined) return { clientCertificates, context };
  const { cert, key } = checkIdentity(tls);
  const names = namesIn(cert.first);
  if (!namesNode(names, id)) {
    const named = `for ${[...names.hosts, ...names.ids].join(', ') || 'nobody'}`;
    const allowed = `a certificate that names this node: DNS:${id} or URI:quorate:${id}`;
    throw new InvalidOptionError('tls.cert', named, allowed);
  }
  return { clientCertificates, context: usable({ ...context, cert: cert.text, key: key.text }) };
}

/** The option `tls.ca` as texts. @throws InvalidOptionError */
export function checkAuthorities(given: Pem | readonly Pem[]): string[] {
  const ca = [given].flat().map((pem) => certificates('tls.ca', pem).text);
  if (ca.length === 0) throw new InvalidOptionError('tls.ca', 'an empty list', 'at least one certificate in PEM form');
  return ca;
}

/** The options `tls.cert` and `tls.key`, which must belong together. @throws InvalidOptionError */
export function checkIdentity(tls: { readonly cert?: unknown; readonly key?: unknown }): {
  readonly cert: ReturnType<typeof certificates>;
  readonly key: ReturnType<typeof privateKey>;
} {
  const cert = certificates('tls.cert', tls.cert);
  const key = privateKey(tls.key);
  if (!cert.first.checkPrivateKey(key.parsed)) {
    throw new InvalidOptionError('tls.key', 'another key', 'the private key of the first certificate in tls.cert');
  }
  return { cert, key };
}

/** Refuses what OpenSSL will not work with, such as keys that are too short, before anything depends on it. */
export function usable<Context extends SecureContextOptions>(context: Context): Context {
  try {
    createSecureContext(context);
    return context;
  } catch (cause) {
    const { code = 'no code' } = cause as { readonly code?: string };
    throw new InvalidOptionError('tls', `refused by OpenSSL (${code})`, 'certificates and a key that OpenSSL accepts');
  }
}

/** One certificate or several, one behind the other. */
function certificates(option: string, pem: unknown): { readonly text: string; readonly first: X509Certificate } {
  const text = textOf(option, pem, 'a certificate in PEM form');
  const parts = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    const [first] = parts.map((part) => new X509Certificate(part));
    if (first !== undefined) return { text: parts.join('\n'), first };
  } catch {
    // what OpenSSL says of it helps nobody
  }
  throw new InvalidOptionError(option, faultOf(text), 'a certificate in PEM form: -----BEGIN CERTIFICATE-----');
}

function privateKey(pem: unknown): { readonly text: string; readonly parsed: KeyObject } {
  const text = textOf('tls.key', pem, 'the private key of tls.cert in PEM form');
  try {
    return { text, parsed: createPrivateKey(text) };
  } catch {
    const allowed = 'a private key in PEM form without a passphrase: -----BEGIN PRIVATE KEY-----';
    throw new InvalidOptionError('tls.key', faultOf(text), allowed);
  }
}

function textOf(option: string, pem: unknown, allowed: string): string {
  if (typeof pem !== 'string' && !isBytes(pem)) throw new InvalidOptionError(option, pem, allowed);
  return pemText(pem);
}

function faultOf(text: string): string {
  return text.trim() === '' ? 'empty' : 'not readable';
}
