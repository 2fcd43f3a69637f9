/**
 * The format of sticky-session cookies. The cookie's value is a token that names the session's server, and may also
 * carry timestamps and a signature.
 */
import { ignoreRejection } from '../../../core/callback-results.ts';
import { InvalidOptionError } from '../../../core/errors.ts';
import { checkBoolean } from '../../../core/options.ts';
import type { Balancer } from '../../balancer.ts';
import { hasNode } from '../../checks.ts';
import type { Member, Members } from '../../members.ts';

/** The decoded contents of a sticky-session cookie. */
export interface CookieToken {
  /** The id of the session's server. */
  readonly id: string;
  /** When the session was last used, in seconds since the epoch; 0 if sessions never expire. */
  readonly lastUsed: number;
  /** When the session began, in seconds since the epoch; 0 if sessions never expire. */
  readonly began: number;
}

/** The longest token that is parsed. Browsers do not store longer cookies. */
const MAX_TOKEN_LENGTH = 4096;

/** The longest server id in a cookie. It leaves space for the timestamps and the signature. */
const MAX_ID_LENGTH = 1024;

/**
 * A pattern for one field of a token: the characters that RFC 6265 allows in cookie values, except the separators `|`
 * and `~`.
 */
const FIELD_PATTERN = '[!#-+\\--:<-[\\]-{}]+';
const VALID_FIELD = new RegExp(`^${FIELD_PATTERN}$`);
/** A pattern that captures a timestamp: seconds since the epoch, in base 36. */
const TIMESTAMP_PATTERN = '([0-9a-z]{1,9})';

/** Formats and parses tokens: `id` or `id|lastUsed|began`, optionally followed by `|signature`. */
export class CookieTokens {
  /** A label that is included in the signed text, so that a signature is not valid for any other use of the secret. */
  readonly #purpose: string;
  /** Whether tokens include the session's timestamps. */
  readonly #hasTimestamps: boolean;
  readonly #signer: Signer | undefined;
  readonly #pattern: RegExp;

  constructor(purpose: string, hasTimestamps: boolean, signer: Signer | undefined) {
    this.#purpose = purpose;
    this.#hasTimestamps = hasTimestamps;
    this.#signer = signer;
    const dates = hasTimestamps ? `\\|${TIMESTAMP_PATTERN}\\|${TIMESTAMP_PATTERN}` : '()()';
    const signature = signer === undefined ? '()' : `\\|(${FIELD_PATTERN})`;
    this.#pattern = new RegExp(`^((${FIELD_PATTERN})${dates})${signature}$`);
  }

  /**
   * Formats a token, and signs it if there is a signer.
   *
   * @throws InvalidOptionError if the signature is not cookie-safe
   */
  format({ id, lastUsed, began }: CookieToken): string {
    const text = this.#hasTimestamps ? `${id}|${lastUsed.toString(36)}|${began.toString(36)}` : id;
    if (this.#signer === undefined) return text;
    const signature = this.#signer.sign(this.#signingInput(text));
    if (isValidField(signature)) return `${text}|${signature}`;
    const allowed = 'a signer whose signatures use only cookie-safe characters';
    throw new InvalidOptionError('signer', this.#signer, allowed);
  }

  /**
   * Parses and verifies a token. Returns undefined if it is malformed or has a bad signature.
   *
   * @throws InvalidOptionError if the signer's `verify` returns no boolean
   */
  parse(text: string): CookieToken | undefined {
    const match = this.#match(text);
    if (match === null) return undefined;
    const [, signed = '', id = '', lastUsed, began, signature = ''] = match;
    const isVerified = this.#signer === undefined || this.#signer.verify(this.#signingInput(signed), signature);
    // A promise or an error message would be truthy, and so accept a forged cookie.
    if (!checkBoolean('the result of verify', ignoreRejection(isVerified))) return undefined;
    return { id, lastUsed: this.#parseTimestamp(lastUsed), began: this.#parseTimestamp(began) };
  }

  /** Whether a string has the syntax of a token. Does not check the signature. */
  isToken(text: string): boolean {
    return this.#match(text) !== null;
  }

  #match(text: string): RegExpExecArray | null {
    return text.length > MAX_TOKEN_LENGTH ? null : this.#pattern.exec(text);
  }

  #signingInput(text: string): string {
    return `${this.#purpose}=${text}`;
  }

  #parseTimestamp(text = ''): number {
    return this.#hasTimestamps ? parseInt(text, 36) : 0;
  }
}

/** Whether a string is valid as a server id or signature in a token. */
function isValidField(text: unknown): text is string {
  return typeof text === 'string' && text.length <= MAX_ID_LENGTH && VALID_FIELD.test(text);
}

/**
 * In `prefix` mode, the token is prepended to the application's own cookie value, with this character in between, as in
 * HAProxy. Tokens never contain it.
 */
const PREFIX_SEPARATOR = '~';

/** Prefixes a cookie value with a token, inside the quotes if the value is quoted. */
export function withPrefix(token: string, value: string): string {
  const quote = value.startsWith('"') ? 1 : 0;
  return `${value.slice(0, quote)}${token}${PREFIX_SEPARATOR}${value.slice(quote)}`;
}

/** The inverse of {@link withPrefix}. Returns undefined if there is no separator. */
export function splitPrefix(value: string): { readonly token: string; readonly rest: string } | undefined {
  const at = value.indexOf(PREFIX_SEPARATOR);
  if (at === -1) return undefined;
  const quote = value.startsWith('"') ? 1 : 0;
  return { token: value.slice(quote, at), rest: value.slice(0, quote) + value.slice(at + 1) };
}

/**
 * Signs cookies, so that clients cannot forge them. On Node.js, use `hmacSigner` from `quorate/balancer/node`. On other
 * platforms, implement this interface.
 */
export interface Signer {
  /** Returns the signature of a string. The signature may use any characters allowed in cookies, except `|` and `~`. */
  sign(text: string): string;
  /** Whether a signature matches the string. It must compare in constant time, never throw, and not be async. */
  verify(text: string, signature: string): boolean;
}

/** Maps servers to their ids in cookies, and back. */
export class ServerIdMap {
  readonly #balancer: Pick<Balancer<never>, 'nodes' | 'stateOf'>;
  readonly #createId: (node: string) => string;
  #ids = new Map<string, string>();
  #byId = new Map<string, string>();
  /** The balancer's revision when the maps were built. */
  #revision: number | undefined;

  constructor(balancer: Pick<Balancer<never>, 'nodes' | 'stateOf'>, createId: (node: string) => string) {
    this.#balancer = balancer;
    this.#createId = createId;
  }

  /**
   * Returns the id that represents a server in cookies.
   *
   * @throws InvalidOptionError if the id is not cookie-safe, or another server has the same id
   */
  idOf(node: string): string {
    if (!this.#ids.has(node)) this.#refresh();
    return this.#ids.get(node) ?? this.#computeId(node);
  }

  /** The server with this id. O(1), or O(servers) after the server list changes. @throws InvalidOptionError */
  nodeOf(id: string): string | undefined {
    // A known id may have passed to another address.
    const node = this.#byId.get(id);
    if (node === undefined || !hasNode(this.#balancer, node)) this.#refresh();
    return this.#byId.get(id) ?? node;
  }

  /**
   * Rebuilds the maps if the server list has changed. Custom balancers have no revision, so they are always rescanned.
   */
  #refresh(): void {
    const { revision } = this.#balancer as Partial<Members<Member>>;
    if (revision !== undefined && revision === this.#revision) return;
    const [ids, byId] = [new Map<string, string>(), new Map<string, string>()];
    for (const node of this.#balancer.nodes) {
      const id = this.#ids.get(node) ?? this.#computeId(node);
      const other = byId.get(id);
      if (other !== undefined) {
        const allowed = `a function that returns different ids for ${other} and ${node}`;
        throw new InvalidOptionError('idOf', this.#createId, allowed);
      }
      ids.set(node, id);
      byId.set(id, node);
    }
    this.#ids = ids;
    this.#byId = byId;
    this.#revision = revision;
  }

  #computeId(node: string): string {
    const id = this.#createId(node);
    if (isValidField(id)) return id;
    throw new InvalidOptionError(`id of ${node}`, id, '1 to 1024 cookie-safe characters, without | and ~');
  }
}

/** Escapes a server name for a cookie. Each unsafe character becomes `%` and four hexadecimal digits. */
export function nameAsId(node: string): string {
  return node.replace(/[^\w.:[\]-]/g, (unit) => `%${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
