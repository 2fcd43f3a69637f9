/** Reads node names from TLS certificates, and turns TLS errors into reasons for refusing a connection. */
import type { X509Certificate } from 'node:crypto';
import type { TLSSocket } from 'node:tls';
import { tryOrUndefined } from '../../core/callback-results.ts';
import type { CertificateNames, PeerCertificate, StreamRefusal } from '../stream/byte-stream.ts';

/** What precedes a node id in a subject alternative name that is a URI. */
const URI_PREFIX = 'quorate:';

/** Matches one entry of a list like `DNS:a, URI:quorate:a`. Node.js quotes values that would be ambiguous. */
const ALTERNATIVE_NAME = /(\w+(?: \w+)*):("(?:[^"\\]|\\.)*"|[^",]*)(?:, |$)/gy;

/**
 * The nodes that a certificate names: its DNS and `quorate:ID` URI alternative names, or else the subject's common
 * name. Returns no names if they cannot be parsed.
 */
export function namesIn(certificate: X509Certificate): CertificateNames {
  // Node.js throws for a name that it cannot format.
  return tryOrUndefined(() => readNames(certificate)) ?? { ids: [], hosts: [] };
}

function readNames(certificate: X509Certificate): CertificateNames {
  const [ids, hosts]: [string[], string[]] = [[], []];
  for (const [, kind, text = ''] of (certificate.subjectAltName ?? '').matchAll(ALTERNATIVE_NAME)) {
    const value = text.startsWith('"') ? (JSON.parse(text) as string) : text;
    if (kind === 'DNS') hosts.push(value.toLowerCase());
    if (kind === 'URI' && value.startsWith(URI_PREFIX)) ids.push(value.slice(URI_PREFIX.length));
  }
  if (ids.length + hosts.length > 0) return { ids, hosts };
  const { CN: commonName } = certificate.toLegacyObject().subject as { readonly CN?: unknown };
  return { ids: typeof commonName === 'string' ? [commonName] : [], hosts };
}

/** Reads the peer's certificate, after the TLS handshake. */
export function peerCertificate(socket: TLSSocket): PeerCertificate {
  const certificate = socket.getPeerX509Certificate();
  if (certificate === undefined) return { names: { ids: [], hosts: [] }, problem: 'it has no certificate' };
  // Node.js types this as an Error, but it is an OpenSSL error code.
  const problem = socket.authorized ? null : describeProblem(String(socket.authorizationError));
  return { names: namesIn(certificate), problem };
}

/** The OpenSSL error codes for rejected certificates. */
const CERTIFICATE_ERROR_CODE =
  /^(CERT_|CRL_|DEPTH_ZERO_|SELF_SIGNED_|UNABLE_TO_|ERROR_IN_CERT|INVALID_CA|INVALID_PURPOSE|PATH_LENGTH)/;

/** Converts a TLS error into a refusal. Returns `undefined` for other errors. */
export function refusalByTls(error: NodeJS.ErrnoException | null): StreamRefusal | undefined {
  const code = error?.code ?? '';
  if (CERTIFICATE_ERROR_CODE.test(code)) return { reason: 'certificate', detail: describeProblem(code) };
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID') {
    return { reason: 'certificate', detail: `its certificate is for another host (${code})` };
  }
  if (!/^(ERR_(SSL|TLS)_|EPROTO$)/.test(code)) return undefined;
  if (/CERT|UNKNOWN_CA/.test(code)) {
    return { reason: 'certificate', detail: `it does not accept the certificate of this node (${code})` };
  }
  return { reason: 'tls', detail: `${describeFailure(code)} (${code})` };
}

function describeProblem(code: string): string {
  if (code === 'CERT_HAS_EXPIRED') return `its certificate has expired (${code}), or the clock of this node is ahead`;
  if (code === 'CERT_NOT_YET_VALID')
    return `its certificate is not valid yet (${code}), or the clock of this node is behind`;
  if (/SELF_SIGNED|UNABLE_TO|SIGNATURE/.test(code)) {
    return `its certificate was not made by an authority in tls.ca (${code})`;
  }
  return `its certificate is not valid (${code})`;
}

function describeFailure(code: string): string {
  if (/WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG/.test(code)) return 'it does not use TLS';
  if (/UNSUPPORTED_PROTOCOL|PROTOCOL_VERSION/.test(code)) return 'it does not support TLS 1.2 or later';
  return 'TLS failed';
}
