import { decoder } from './utf8.ts';

/** A PEM block without headers: a label and base64, whose line breaks may be any whitespace or a literal `\n`. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----((?:[A-Za-z0-9+/=\s]|\\[rn])*)-----END \1-----/g;

/**
 * Normalizes PEM for OpenSSL. Accepts UTF-8 and UTF-16, and the literal `\n` or spaces that replace line breaks in
 * environment variables.
 */
export function normalizePem(pem: string | Uint8Array): string {
  const text = typeof pem === 'string' ? pem : decoder.decode(pem);
  // PEM is ASCII, so removing the zero bytes decodes UTF-16 in either byte order.
  return text.replaceAll('\0', '').replace(BLOCK, (_block, label: string, body: string) => {
    const lines = body.replace(/\\[rn]|\s/g, '').match(/.{1,64}/g) ?? [];
    return ['', `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
  });
}
