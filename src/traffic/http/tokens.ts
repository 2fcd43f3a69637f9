import { InvalidOptionError } from '../../core/errors.ts';
import { encoder } from '../../core/utf8.ts';

/**
 * The bearer tokens that grant access: one token that everyone shares, or an object that maps the names of people and
 * programs to their tokens. With names, the record of a command shows who sent the command.
 */
export type Token = string | Readonly<Record<string, string>>;

/** The owner name of a single shared token, which does not identify a person. */
const OPERATOR = 'operator';

/** The minimum token length, so that a random token cannot be guessed. */
const MIN_LENGTH = 16;

const HMAC = { name: 'HMAC', hash: 'SHA-256' };

/** The bearer tokens that grant access to the inspection endpoints or a gateway. */
export class Tokens {
  readonly #byName: readonly (readonly [name: string, token: string])[];
  #key: Promise<CryptoKey> | null = null;

  /** @throws InvalidOptionError, whose message never includes the token */
  constructor(option: Token | undefined) {
    const named = typeof option === 'string' ? { [OPERATOR]: option } : option;
    this.#byName = Object.entries(named ?? {});
    const isValid = (token: unknown): boolean =>
      typeof token === 'string' && token.length >= MIN_LENGTH && /^[\x21-\x7e]+$/.test(token);
    if (option === undefined || (this.isConfigured && this.#byName.every(([, token]) => isValid(token)))) return;
    const allowed = `at least ${MIN_LENGTH} printable ASCII characters without spaces, or an object that maps names to such tokens`;
    throw new InvalidOptionError('token', 'too short or malformed', allowed);
  }

  /** Whether any token is configured. */
  get isConfigured(): boolean {
    return this.#byName.length > 0;
  }

  /** Returns the owner of the token in an `Authorization` header, or `null` if the token is missing or unknown. */
  async ownerOf(authorization: string | null): Promise<string | null> {
    const [, presented] = /^Bearer (\S+)$/i.exec(authorization ?? '') ?? [];
    if (presented === undefined) return null;
    const owners = await Promise.all(
      this.#byName.map(async ([name, token]) => ((await this.#isSame(token, presented)) ? name : null)),
    );
    return owners.find((name) => name !== null) ?? null;
  }

  /**
   * Compares two tokens in constant time, to prevent timing attacks. It signs one with a random HMAC key and verifies
   * the other, because Web Crypto's `verify` takes constant time.
   */
  async #isSame(token: string, presented: string): Promise<boolean> {
    const { subtle } = crypto;
    const key = await (this.#key ??= newKey());
    const bytes = (text: string): Uint8Array<ArrayBuffer> => encoder.encode(text);
    return subtle.verify('HMAC', key, await subtle.sign('HMAC', key, bytes(token)), bytes(presented));
  }
}

function newKey(): Promise<CryptoKey> {
  return crypto.subtle.importKey('raw', crypto.getRandomValues(new Uint8Array(32)), HMAC, false, ['sign', 'verify']);
}
