import { describe, expect, it } from 'vitest';
import { checkEngineTls } from '../../../src/engines/client/tls.ts';

const pemBlock = (label: string): string => `-----BEGIN ${label}-----\nQUJD\n-----END ${label}-----`;

describe("a store's `tls` option", () => {
  it('accepts PEM as bytes, or with escaped newlines as in an environment variable', () => {
    const [cert, key] = [Buffer.from(pemBlock('CERTIFICATE')), pemBlock('EC PRIVATE KEY').replaceAll('\n', '\\n')];
    expect(checkEngineTls({ cert, key })).toEqual({
      cert: `\n${pemBlock('CERTIFICATE')}\n`,
      key: `\n${pemBlock('EC PRIVATE KEY')}\n`,
    });
  });

  it('rejects a file path passed instead of PEM contents', () => {
    expect(() => checkEngineTls({ ca: '/etc/ssl/ca.pem' })).toThrow(/tls\.ca.*not its path/);
  });

  it.each(['127.0.0.1', '::1', '[::1]'])('refuses the IP address %s as `servername`', (servername) => {
    expect(() => checkEngineTls({ servername })).toThrow(/tls\.servername.*not an IP address/);
  });

  it('accepts a `servername` that only begins like an IP address', () => {
    expect(checkEngineTls({ servername: '10.0.0.1.example' })).toEqual({ servername: '10.0.0.1.example' });
  });

  it('refuses a `servername` that is not a string', () => {
    expect(() => checkEngineTls({ servername: true as never })).toThrow(/tls\.servername/);
  });

  it('refuses a certificate without its key', () => {
    expect(() => checkEngineTls({ cert: pemBlock('CERTIFICATE') })).toThrow(/tls\.key/);
  });

  it('refuses a key without its certificate', () => {
    expect(() => checkEngineTls({ key: pemBlock('PRIVATE KEY') })).toThrow(/tls\.cert/);
  });

  it('does not leak a private key in the error when it is passed as `ca`', () => {
    expect(() => checkEngineTls({ ca: pemBlock('PRIVATE KEY') })).toThrow(/^(?!.*QUJD)/s);
  });
});
