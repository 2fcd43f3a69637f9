import type * as Transport from '@nats-io/transport-node';
import { isBytes } from '../../../core/bytes.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { encoder } from '../../../core/utf8.ts';
import { decoder } from '../entry.ts';
import type { NatsOptions } from './connect.ts';

/** The credentials, as the NATS client accepts them. */
export type Login = Pick<Transport.ConnectionOptions, 'user' | 'pass' | 'token' | 'authenticator'>;

/**
 * Converts the credential options to the form that the NATS client accepts.
 *
 * @throws InvalidOptionError, whose message never includes a secret
 */
export function createLogin({ credsAuthenticator, nkeyAuthenticator }: typeof Transport, options: NatsOptions): Login {
  const { username: user, password: pass, token, credentials, nkey } = options;
  const authenticator: Transport.Authenticator[] = [];
  if (credentials !== undefined) {
    const parseSecret = (text: string) => credsAuthenticator(encoder.encode(`${text.replaceAll('\r', '')}\n`));
    authenticator.push(
      createAuthenticator('credentials', credentials, parseSecret, 'the contents of a .creds file, not its path'),
    );
  }
  if (nkey !== undefined) {
    if (credentials !== undefined) throw new InvalidOptionError('nkey', 'given', 'left out when credentials are given');
    const parseSecret = (text: string) => nkeyAuthenticator(encoder.encode(text));
    authenticator.push(createAuthenticator('nkey', nkey, parseSecret, 'the seed of a user, which begins with SU'));
  }
  return {
    ...(user !== undefined && { user }),
    ...(pass !== undefined && { pass }),
    ...(token !== undefined && { token }),
    authenticator,
  };
}

/**
 * Creates an authenticator from a secret, and signs a test string so that an invalid secret fails before connecting.
 */
function createAuthenticator(
  option: string,
  secret: string | Uint8Array,
  parseSecret: (text: string) => Transport.Authenticator,
  expectedFormat: string,
): Transport.Authenticator {
  try {
    const signer = parseSecret((isBytes(secret) ? decoder.decode(secret) : secret).trim());
    void signer('a trial'); // the client's own authenticators are synchronous
    return signer;
  } catch {
    throw new InvalidOptionError(option, 'something else', expectedFormat);
  }
}
