/** Validates the TLS options of the TCP and WebSocket transports, and derives client ids from certificates. */
import { createPrivateKey, X509Certificate, type KeyObject } from 'node:crypto';
import { createSecureContext, type SecureContextOptions } from 'node:tls';
import { isBytes } from '../../core/bytes.ts';
import { InvalidOptionError } from '../../core/errors.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import { normalizePem } from '../../core/pem.ts';
import { namesNode } from '../stream/handshake.ts';
import { namesIn } from './certificate.ts';

/**
 * PEM data as a string or as bytes, in UTF-8 or UTF-16. Line breaks may be written as `\n` or as spaces, as in
 * environment variables.
 */
export type Pem = string | Uint8Array;

/**
 * TLS settings, and which peers to trust. TLS 1.2 and 1.3 are supported. Use the cluster's own certificate authorities,
 * never public ones: anyone with a certificate from a trusted authority is accepted as the node that it names.
 *
 * A certificate names a node in its subject alternative names: as a DNS name equal to the id, or as a URI `quorate:ID`.
 * If it has neither, the subject's common name is used. One certificate may name several nodes. Clients of members
 * can share a certificate: each connects as `NAME/client-UUID`.
 */
export interface TlsOptions {
  /** This node's certificate, followed by any intermediate certificates. */
  readonly cert?: Pem;
  /** The private key for `cert`, not encrypted. */
  readonly key?: Pem;
  /** The certificate authorities to trust. The system's authorities are not trusted. */
  readonly ca: Pem | readonly Pem[];
  /**
   * Whether the dialing side must also show a certificate that names it (mutual TLS). With `false`, only the listening
   * side is authenticated, so set a `secret` or accept any caller; a client then needs no `cert` and `key`. All nodes
   * must use the same value.
   *
   * @defaultValue `true`: both sides of each connection are authenticated
   */
  readonly clientCertificates?: boolean;
}

/** Validated {@link TlsOptions}, in the form that Node.js accepts. */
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
 * Validates the `tls` option, and checks that the certificate names this node.
 *
 * @param listens - whether others dial this node, which then needs a certificate
 * @throws InvalidOptionError, which never includes a key
 */
export function checkTls(id: NodeId, tls: TlsOptions, listens: boolean): CheckedTls {
  checkOptionKeys('tls', tls, 'cert key ca clientCertificates');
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
  return { clientCertificates, context: checkSecureContext({ ...context, cert: cert.text, key: key.text }) };
}

/** The id of a client, prefixed with a name from its certificate if it has one. @throws InvalidOptionError */
export function clientId(uuid: string, tls: TlsOptions | undefined): NodeId {
  const baseId = `client-${uuid}`;
  if (tls?.cert === undefined) return baseId;
  const { ids, hosts } = namesIn(parseCertificates('tls.cert', tls.cert).first);
  const names = [...ids, ...hosts];
  const id = names.map((name) => `${name}/${baseId}`).find(isNodeId);
  if (id !== undefined) return id;
  const allowed = 'a certificate with a name of at most 84 ASCII characters without spaces, such as DNS:web';
  throw new InvalidOptionError('tls.cert', `for ${names.join(', ') || 'nobody'}`, allowed);
}

/** Gives a random id to a transport that does not listen and has none. @throws InvalidOptionError */
export function withClientId<
  Options extends { readonly id?: NodeId | undefined; readonly listen: unknown; readonly tls?: TlsOptions },
>(options: Options): Options & { readonly id: NodeId } {
  const { id, listen, tls } = Object(options) as Options;
  if (id === undefined && listen === null) return { ...options, id: clientId(crypto.randomUUID(), tls) };
  return options as Options & { readonly id: NodeId };
}

/** Validates `tls.ca`, and returns it as PEM strings. @throws InvalidOptionError */
export function checkAuthorities(authorities: Pem | readonly Pem[]): string[] {
  const ca = [authorities].flat().map((pem) => parseCertificates('tls.ca', pem).text);
  if (ca.length === 0) throw new InvalidOptionError('tls.ca', 'an empty list', 'at least one certificate in PEM form');
  return ca;
}

/** The options `tls.cert` and `tls.key`, which must belong together. @throws InvalidOptionError */
export function checkIdentity(tls: { readonly cert?: unknown; readonly key?: unknown }): {
  readonly cert: ReturnType<typeof parseCertificates>;
  readonly key: ReturnType<typeof parsePrivateKey>;
} {
  const cert = parseCertificates('tls.cert', tls.cert);
  const key = parsePrivateKey(tls.key);
  if (!cert.first.checkPrivateKey(key.parsed)) {
    throw new InvalidOptionError('tls.key', 'another key', 'the private key of the first certificate in tls.cert');
  }
  return { cert, key };
}

/** Fails early on settings that OpenSSL rejects, such as keys that are too short. */
export function checkSecureContext<Context extends SecureContextOptions>(context: Context): Context {
  try {
    createSecureContext(context);
    return context;
  } catch (cause) {
    const { code = 'no code' } = cause as { readonly code?: string };
    throw new InvalidOptionError('tls', `refused by OpenSSL (${code})`, 'certificates and a key that OpenSSL accepts');
  }
}

/** Parses one or more concatenated PEM certificates. */
function parseCertificates(option: string, pem: unknown): { readonly text: string; readonly first: X509Certificate } {
  const text = textOf(option, pem, 'a certificate in PEM form');
  const parts = text.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? [];
  try {
    const [first] = parts.map((part) => new X509Certificate(part));
    if (first !== undefined) return { text: parts.join('\n'), first };
  } catch {
    // Throw our own error below, because OpenSSL's message is not helpful.
  }
  throw new InvalidOptionError(
    option,
    describeInvalidPem(text),
    'a certificate in PEM form: -----BEGIN CERTIFICATE-----',
  );
}

function parsePrivateKey(pem: unknown): { readonly text: string; readonly parsed: KeyObject } {
  const text = textOf('tls.key', pem, 'the private key of tls.cert in PEM form');
  try {
    return { text, parsed: createPrivateKey(text) };
  } catch {
    const allowed = 'a private key in PEM form without a passphrase: -----BEGIN PRIVATE KEY-----';
    throw new InvalidOptionError('tls.key', describeInvalidPem(text), allowed);
  }
}

function textOf(option: string, pem: unknown, allowed: string): string {
  if (typeof pem !== 'string' && !isBytes(pem)) throw new InvalidOptionError(option, pem, allowed);
  return normalizePem(pem).trim(); // Deno rejects a key with blank lines around it
}

function describeInvalidPem(text: string): string {
  return text.trim() === '' ? 'empty' : 'not readable';
}
