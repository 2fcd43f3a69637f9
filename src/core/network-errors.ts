/** Recognises the network errors of Node.js, `undici`, Bun and the HTTP clients that wrap them. */

/** The fields that Node.js, `undici` and database drivers add to their errors. */
export interface PlatformError extends Error {
  readonly code?: unknown;
  readonly syscall?: unknown;
  readonly errors?: unknown;
  readonly hostname?: unknown;
  readonly address?: unknown;
  readonly port?: unknown;
}

/** Codes of a failed connection attempt. */
const NOT_CONNECTED = /^(ECONNREFUSED|ConnectionRefused|ENOTFOUND|EAI_\w+|(UND_ERR_)?CONNECT_TIMEOUT)$/;

/** Codes for a peer certificate that failed verification. OpenSSL's names have no common prefix. */
const BAD_CERTIFICATE =
  /^((ERROR_IN_|ERR_TLS_)?(CERT|CRL)_|UNABLE_TO_(GET|DECRYPT|DECODE|VERIFY)_|(DEPTH_ZERO_)?SELF_SIGNED_CERT|(INVALID_(CA|PURPOSE)|PATH_LENGTH_EXCEEDED|HOSTNAME_MISMATCH)$)/;

/**
 * Codes and messages that occur only during a TLS handshake. "Bad record" errors are excluded: they can occur after the
 * request was sent.
 */
const BAD_HANDSHAKE =
  /handshake|certificate|unknown.ca|unrecognized.name|version|packet.length|(unsupported|no|application).protocol|no.(shared.)?cipher|key.too.small|dh.param|insufficient.security/i;

/** Codes of a connection or HTTP/2 stream that broke or timed out. */
export const CONNECTION_LOST =
  /^(ECONN(RESET|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|UND_ERR_(SOCKET|INFO|\w+_TIMEOUT)|ERR_HTTP2_(STREAM|SESSION)_ERROR)$/;

/** Whether a platform error means that a request failed to connect, lost its connection, timed out or was aborted. */
export function isInterruption(error: PlatformError): boolean {
  return (
    /^(Timeout|Abort)Error$/.test(error.name) || CONNECTION_LOST.test(String(error.code)) || failedBeforeSending(error)
  );
}

/** Whether this error, without its causes, proves that the address lookup, connection or TLS handshake failed. */
export function failedBeforeSending({ code: rawCode, syscall, message }: PlatformError): boolean {
  const code = String(rawCode);
  if (syscall === 'connect' || syscall === 'getaddrinfo' || BAD_CERTIFICATE.test(code)) return true;
  if (/^ERR_(SSL|TLS)_/.test(code)) return BAD_HANDSHAKE.test(code);
  if (code === 'EPROTO') return BAD_HANDSHAKE.test(message);
  if (code === 'ECONNRESET') return message.includes('before secure TLS connection');
  if (syscall || /(read|write) E/.test(message)) return false;
  // HTTP clients copy the code and the message, but not `syscall`. An open connection can lose its route too.
  return NOT_CONNECTED.test(code) || /connect E(HOST|NET)/.test(message);
}

/** True if an error names this server, false if it names another server, and undefined if that is unclear. */
export function refersToServer(error: PlatformError, server: string): boolean | undefined {
  const url = new URL(server);
  const host = url.hostname.replace(/^\[|\]$/g, '');
  const port = Number(url.port) || (url.protocol === 'https:' ? 443 : 80);
  if (Number(error.port ?? port) !== port) return false;
  const isIp = /^[\d.]+$|:/.test(host);
  const namedHost = (isIp ? error.address : undefined) ?? error.hostname;
  if (namedHost !== undefined) return namedHost === host;
  if (host === 'localhost' && (error.address === '127.0.0.1' || error.address === '::1')) return true;
  // The connect timeout error of `fetch` has the address only in its message.
  const attempted = /attempted address: (\S+),/.exec(error.message)?.[1];
  return attempted === `${host}:${port}` ? true : undefined;
}
