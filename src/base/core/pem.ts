import { decoder } from './utf8.js';

/** A block of PEM without headers: a label, and base64 with whatever stands for ends of lines. */
const BLOCK = /-----BEGIN ([A-Z0-9 ]+)-----((?:[A-Za-z0-9+/=\s]|\\[rn])*)-----END \1-----/g;

/** PEM as OpenSSL reads it, from UTF-8 or UTF-16, and from variables of the environment with `\n` or spaces where lines end. */
export function pemText(pem: string | Uint8Array): string {
  const text = typeof pem === 'string' ? pem : decoder.decode(pem);
  // All of a block is ASCII: in UTF-16, however it was read, it is what is left without the zeros.
  return text.replaceAll('\0', '').replace(BLOCK, (_block, label: string, body: string) => {
    const lines = body.replace(/\\[rn]|\s/g, '').match(/.{1,64}/g) ?? [];
    return ['', `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ''].join('\n');
  });
}
