/** Validates the options that the HTTP-based stores (etcd and Consul) share. */
import { InvalidOptionError } from '../../../core/errors.ts';
import { resolveFetch } from '../../../engines/client/platform-fetch.ts';
import { checkServerOptions, type ServerSettings } from '../../../engines/client/settings.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import { withoutPassword } from '../../../engines/client/url.ts';
import type { ServerStoreOptions } from '../server.ts';
import type { Fetch } from './fetch.ts';
import { createTlsFetch, type Requester } from './tls-fetch.ts';

interface HttpOptions extends ServerStoreOptions {
  readonly endpoints?: string | readonly string[];
  readonly prefix?: string;
  readonly fetch?: Fetch;
}

/** The settings of an engine that is reached by HTTP. The engine's `close` must call `closeConnections`. */
export interface HttpSettings extends ServerSettings, Requester {
  /** The base URLs, without trailing slashes. */
  readonly endpoints: readonly string[];
  /** The prefix of all keys. */
  readonly prefix: string;
}

/**
 * Checks the options that all engines over HTTP have. Opens no connection.
 *
 * @param address - the default server address, as `host:port`
 * @throws InvalidOptionError; QuorateError with code `not-supported`
 */
export function checkHttpOptions(options: HttpOptions, address: string): HttpSettings {
  const settings = checkServerOptions(options);
  const { endpoints = address, prefix = '' } = options;
  const urls = checkEndpoints(endpoints, settings.tls === null ? 'http' : 'https', address);
  return { ...settings, prefix, endpoints: urls, ...createRequester(options.fetch, settings.tls ?? {}) };
}

function createRequester(fetch: Fetch | undefined, tls: EngineTls): Requester {
  if (Object.keys(tls).length === 0) return { fetch: resolveFetch(fetch), closeConnections: () => {} };
  if (fetch === undefined) return createTlsFetch(tls);
  throw new InvalidOptionError(
    'fetch',
    fetch,
    'left out when tls has certificates or a servername: your fetch would not use them',
  );
}

/** Validates server addresses, and normalizes them to base URLs. */
function checkEndpoints(endpoints: string | readonly string[], scheme: 'http' | 'https', address: string): string[] {
  const example = `${scheme}://${address}`;
  const list = typeof endpoints === 'string' ? [endpoints] : [...endpoints];
  if (list.length === 0) throw new InvalidOptionError('endpoints', endpoints, `at least one URL, such as ${example}`);
  return list.map((endpoint) => {
    const text = /^https?:\/\//i.test(endpoint) ? endpoint : `${scheme}://${endpoint}`;
    const url = URL.canParse(text) ? new URL(text) : null;
    if (url === null || url.username !== '' || url.search !== '' || url.hash !== '') {
      const allowed = `a URL without user, query and fragment, such as ${example}`;
      throw new InvalidOptionError('endpoints', withoutPassword(endpoint), allowed);
    }
    if (scheme === 'https' && url.protocol !== 'https:')
      throw new InvalidOptionError('endpoints', url.origin, `a URL such as ${example}, since tls is given`);
    return `${url.origin}${url.pathname}`.replace(/\/+$/, '');
  });
}
