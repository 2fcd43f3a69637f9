import { describe, expect, it } from 'vitest';
import { checkEngineTls } from '../../../src/io/client/tls.js';

const block = (label: string): string => `-----BEGIN ${label}-----\nQUJD\n-----END ${label}-----`;

describe('the option tls of a store', () => {
  it('takes PEM as bytes, and with the line ends of an environment variable', () => {
    const [cert, key] = [Buffer.from(block('CERTIFICATE')), block('EC PRIVATE KEY').replaceAll('\n', '\\n')];
    expect(checkEngineTls({ cert, key })).toEqual({
      cert: `\n${block('CERTIFICATE')}\n`,
      key: `\n${block('EC PRIVATE KEY')}\n`,
    });
  });

  it('refuses a path in place of its contents', () => {
    expect(() => checkEngineTls({ ca: '/etc/ssl/ca.pem' })).toThrow(/tls\.ca.*not its path/);
  });

  it('refuses a certificate without its key', () => {
    expect(() => checkEngineTls({ cert: block('CERTIFICATE') })).toThrow(/tls\.key/);
  });

  it('refuses a key without its certificate', () => {
    expect(() => checkEngineTls({ key: block('PRIVATE KEY') })).toThrow(/tls\.cert/);
  });

  it('does not show a key that stands in the wrong place', () => {
    expect(() => checkEngineTls({ ca: block('PRIVATE KEY') })).toThrow(/^(?!.*QUJD)/s);
  });
});
