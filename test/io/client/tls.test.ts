import { describe, expect, it } from 'vitest';
import { checkEngineTls } from '../../../src/io/client/tls.js';

const block = (label: string): string => `-----BEGIN ${label}-----\nQUJD\n-----END ${label}-----`;

describe("a store's `tls` option", () => {
  it('accepts PEM as bytes, or with escaped newlines as in an environment variable', () => {
    const [cert, key] = [Buffer.from(block('CERTIFICATE')), block('EC PRIVATE KEY').replaceAll('\n', '\\n')];
    expect(checkEngineTls({ cert, key })).toEqual({
      cert: `\n${block('CERTIFICATE')}\n`,
      key: `\n${block('EC PRIVATE KEY')}\n`,
    });
  });

  it('rejects a file path passed instead of PEM contents', () => {
    expect(() => checkEngineTls({ ca: '/etc/ssl/ca.pem' })).toThrow(/tls\.ca.*not its path/);
  });

  it('refuses a certificate without its key', () => {
    expect(() => checkEngineTls({ cert: block('CERTIFICATE') })).toThrow(/tls\.key/);
  });

  it('refuses a key without its certificate', () => {
    expect(() => checkEngineTls({ key: block('PRIVATE KEY') })).toThrow(/tls\.cert/);
  });

  it('does not leak a private key in the error when it is passed as `ca`', () => {
    expect(() => checkEngineTls({ ca: block('PRIVATE KEY') })).toThrow(/^(?!.*QUJD)/s);
  });
});
