import { resolve } from 'node:path';
import { QuorateError } from '../../../core/errors.ts';
import { readTextFile } from '../../../core/node/text-file.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { EngineTlsOptions } from '../../../engines/client/tls.ts';
import type { TlsFiles } from '../../../replication/state/node/tls-files.ts';

/** Where a URL was given, for error messages. */
export interface UrlSource {
  /** How messages refer to the URL, such as `--store`. */
  readonly name: string;
  readonly error: (message: string) => Error;
}

/** The source of a URL that was passed to `openApp`. */
export const URL_ARGUMENT: UrlSource = {
  name: 'the URL',
  error: (message) => new QuorateError('invalid-option', message),
};

/** A parsed engine URL. The `URL` class cannot parse it, since it may have several hosts. */
export interface StoreUrl {
  /** Such as `etcd`. */
  readonly scheme: string;
  readonly hosts: readonly string[];
  /** Includes the leading slash; `''` if there is no path. */
  readonly path: string;
  readonly username: string | undefined;
  readonly password: string | undefined;
  readonly tls: EngineTlsOptions | undefined;
  /** The absolute paths of the files that `tls` was read from. */
  readonly tlsFiles: TlsFiles;
  /** The contents of each `secret-file`, if the engine takes `secret`. */
  readonly secrets: readonly string[];
  /** The engine's known parameters. Each may also be read from a file, with `NAME-file`. */
  readonly parameters: Readonly<Record<string, string | undefined>>;
  /** The remaining parameters, unparsed. */
  readonly others: readonly string[];
}

const URL_PATTERN = /^([a-z+]+):\/\/(?:([^:@/?]*)(?::([^/?]*))?@)?([^/?@]*)(\/[^?]*)?(?:\?(.*))?$/s;

/**
 * Parses a store URL, and reads the files that it names. Errors never include a password or token.
 *
 * @param knownParameters - the engine's parameters, other than those for TLS and the password
 * @throws the error from `source.error`
 */
export async function readStoreUrl(
  url: string,
  knownParameters: readonly string[],
  source = URL_ARGUMENT,
): Promise<StoreUrl> {
  const [, scheme, user, secret, hosts, path = '', query = ''] = URL_PATTERN.exec(url) ?? [];
  if (scheme === undefined || path.includes('@'))
    throw source.error(
      `${source.name} must be like ENGINE://USER:PASSWORD@HOST:PORT,HOST:PORT; write / ? @ in a password as %2F %3F %40`,
    );
  const params = new QueryParameters(query, source);
  const parameters: Record<string, string | undefined> = {};
  const secrets = knownParameters.includes('secret') ? await params.takeSecrets('secret') : [];
  for (const name of knownParameters) parameters[name] = params.take(name) ?? (await params.takeFile(name));
  const password = (await params.takeFile('password')) ?? (secret && percentDecode(secret, source));
  const tls = await readTlsOptions(params, source);
  const username = user === undefined || user === '' ? undefined : percentDecode(user, source);
  const { ca, cert, key } = params.paths;
  const security = { username, password, secrets, tls, tlsFiles: { ca, cert, key } };
  return { scheme, hosts: hosts!.split(','), path, ...security, parameters, others: params.remaining };
}

/** Rebuilds the URL for a driver, without the parameters that quorate consumed. */
export function driverUrl({ scheme, username = '', password, hosts, path, others }: StoreUrl): string {
  const user = [username, ...(password === undefined ? [] : [password])].map(encodeURIComponent).join(':');
  const query = others.length === 0 ? '' : `?${others.join('&')}`;
  return `${scheme}://${user === '' ? '' : `${user}@`}${hosts.join(',')}${path}${query}`;
}

/** The scheme of an address, for error messages. The rest may contain a password. */
export function shownScheme(address: string): string {
  return /^[\w+.-]{1,32}:\/\//.exec(address)?.[0] ?? 'none of them';
}

async function readTlsOptions(params: QueryParameters, source: UrlSource): Promise<EngineTlsOptions | undefined> {
  const [tlsFlag, servername] = [params.take('tls'), params.take('servername')];
  if (tlsFlag !== undefined && tlsFlag !== 'true')
    throw source.error(`tls in ${source.name} must be true, found ${JSON.stringify(tlsFlag)}`);
  const [ca, cert, key] = [await params.takeFile('ca'), await params.takeFile('cert'), await params.takeFile('key')];
  const entries = Object.entries({ ca, cert, key, servername }).filter(([, value]) => value !== undefined);
  return tlsFlag === undefined && entries.length === 0 ? undefined : Object.fromEntries(entries);
}

/** A URL's query string. Reading a parameter removes it, so that the rest can be passed to the driver. */
class QueryParameters {
  /** The parameters that have not been consumed yet, as `name=value`. */
  readonly remaining: string[];
  /** The absolute paths of the files that were read, by name. */
  readonly paths: Record<string, string> = {};
  readonly #source: UrlSource;

  constructor(query: string, source: UrlSource) {
    this.#source = source;
    this.remaining = query.split('&').filter((pair) => pair !== '');
  }

  take(name: string): string | undefined {
    const index = this.remaining.findIndex((pair) => pair.startsWith(`${name}=`));
    return index < 0
      ? undefined
      : percentDecode(this.remaining.splice(index, 1)[0]!.slice(name.length + 1), this.#source);
  }

  /** Reads the file that `NAME-file` names, without trailing newlines. */
  async takeFile(name: string): Promise<string | undefined> {
    const path = this.take(`${name}-file`);
    if (path === undefined) return undefined;
    const text = await readTextFile(path).catch((error: unknown) => {
      throw this.#source.error(`${name}-file in ${this.#source.name} cannot be read: ${reasonOf(error)}`);
    });
    this.paths[name] = resolve(path);
    return text.replace(/[\r\n]+$/, '');
  }

  /** Reads a secret from each `NAME-file`, without surrounding whitespace, as `--secret-file` does. */
  async takeSecrets(name: string): Promise<string[]> {
    const first = await this.takeFile(name);
    return first === undefined ? [] : [first.trim(), ...(await this.takeSecrets(name))];
  }
}

function percentDecode(text: string, source: UrlSource): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw source.error(`${source.name} has an invalid percent-encoding; for a literal %, write it as %25`);
  }
}
