/** Reads and validates the token and CA certificate with which the client connects to the Kubernetes API server. */
import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';
import type { Clock } from '../../../core/clock.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { normalizePem } from '../../../core/pem.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Report } from '../../../core/report.ts';

/** Returns a token or a certificate. @param forceRefresh - whether to bypass the cached value */
export type CredentialSource<Value> = (forceRefresh: boolean) => Value | Promise<Value>;

/** How long a file's contents are cached. The kubelet replaces a token at least two minutes before it expires. */
const REREAD_MS = 60_000;

const MAX_FILE_BYTES = 1024 * 1024;

/** The files of a service account, which the kubelet replaces while the pod runs. */
export class ServiceAccountFiles {
  readonly #folder: string;
  readonly #clock: Clock;
  readonly #report: Report;

  constructor(folder: string, clock: Clock, report: Report) {
    this.#folder = folder;
    this.#clock = clock;
    this.#report = report;
  }

  /**
   * Reads a file, and validates its contents with `check`.
   *
   * @throws QuorateError with code `invalid-config`; any error from `check`
   */
  async read(name: string, check: (option: string, text: string) => string): Promise<string> {
    const path = join(this.#folder, name);
    const text = await readTextFile(path, MAX_FILE_BYTES).catch((cause: unknown) => {
      const remedy = 'set automountServiceAccountToken: true for the pod, or pass url, token and ca';
      throw new QuorateError('invalid-config', `cannot read ${path}: ${reasonOf(cause)}; ${remedy}`, { cause });
    });
    return check(`the content of ${path}`, text.trim());
  }

  /**
   * Reads a file now, and returns a source that rereads it when the cached value is old. A failed reread is reported,
   * and the cached value is kept.
   */
  async cachedSource(name: string, check: (option: string, text: string) => string): Promise<CredentialSource<string>> {
    let readAt = this.#clock.now();
    let newest = Promise.resolve(await this.read(name, check));
    return (forceRefresh) => {
      if (!forceRefresh && this.#clock.now() - readAt < REREAD_MS) return newest;
      readAt = this.#clock.now();
      const previous = newest;
      return (newest = this.read(name, check).catch((error: unknown) => (this.#report(error), previous)));
    };
  }
}

/** The source for the option `token`. @throws InvalidOptionError */
export function tokenSource(token: string | (() => string | Promise<string>)): CredentialSource<string> {
  if (typeof token !== 'function') {
    const checked = checkToken('token', token);
    return () => checked;
  }
  return async () => {
    let result: string;
    try {
      result = await token();
    } catch (cause) {
      throw new QuorateError('unauthorized', `the function in the option token threw: ${reasonOf(cause)}`, { cause });
    }
    return checkToken('the result of token', result);
  };
}

/**
 * Validates a token, and trims the newline that files and commands add.
 *
 * @throws InvalidOptionError, which omits the token
 */
export function checkToken(option: string, value: unknown): string {
  const token = typeof value === 'string' ? value.trim() : '';
  if (/^[\x21-\x7e]+$/.test(token)) return token;
  const shown = value === undefined ? value : 'empty or malformed';
  throw new InvalidOptionError(option, shown, 'a bearer token: printable ASCII without spaces');
}

/**
 * Validates PEM certificates. Node.js would accept any string and then trust no server.
 *
 * @throws InvalidOptionError, which omits the value
 */
export function checkCaCertificate(option: string, value: string | Uint8Array): string {
  try {
    const pem = normalizePem(value);
    new X509Certificate(pem);
    return pem;
  } catch {
    throw new InvalidOptionError(option, 'not a certificate', 'certificates as PEM, not a path and not base64');
  }
}
