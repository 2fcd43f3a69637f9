import type * as Transport from '@nats-io/transport-node';
import { isBytes } from '../../../base/core/bytes.js';
import { InvalidOptionError } from '../../../base/core/errors.js';
import { encoder } from '../../../base/core/utf8.js';
import { decoder } from '../entry.js';
import type { NatsOptions } from './connect.js';

/** The credentials, as the NATS client accepts them. */
export type Login = Pick<Transport.ConnectionOptions, 'user' | 'pass' | 'token' | 'authenticator'>;

/**
 * Converts the credential options to the form that the NATS client accepts.
 *
 * @throws InvalidOptionError, whose message never includes a secret
 */
export function loginOf({ credsAuthenticator, nkeyAuthenticator }: typeof Transport, options: NatsOptions): Login {
  const { username: user = options.user, password: pass = options.pass, token, credentials, nkey } = options;
  const authenticator: Transport.Authenticator[] = [];
  if (credentials !== undefined) {
    const read = (text: string) => credsAuthenticator(encoder.encode(`${text.replaceAll('\r', '')}\n`));
    authenticator.push(signerOf('credentials', credentials, read, 'the contents of a .creds file, not its path'));
  }
  if (nkey !== undefined) {
    if (credentials !== undefined) throw new InvalidOptionError('nkey', 'given', 'left out when credentials are given');
    const read = (text: string) => nkeyAuthenticator(encoder.encode(text));
    authenticator.push(signerOf('nkey', nkey, read, 'the seed of a user, which begins with SU'));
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
function signerOf(
  option: string,
  secret: string | Uint8Array,
  read: (text: string) => Transport.Authenticator,
  allowed: string,
): Transport.Authenticator {
  try {
    const signer = read((isBytes(secret) ? decoder.decode(secret) : secret).trim());
    signer('a trial');
    return signer;
  } catch {
    throw new InvalidOptionError(option, 'something else', allowed);
  }
}
