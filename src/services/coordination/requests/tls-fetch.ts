import type { IncomingMessage } from 'node:http';
import type * as Https from 'node:https';
import type * as Tls from 'node:tls';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import { HttpsClient } from '../../../engines/client/https.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import type { Fetch } from './fetch.ts';

/** A `fetch` function, and a function that closes its keep-alive connections. */
export interface Requester {
  readonly fetch: Fetch;
  readonly closeConnections: () => void;
}

/**
 * Creates a `fetch` with TLS certificates, which the platform's does not support. It sends only string bodies, and does
 * not follow redirects.
 *
 * @throws InvalidOptionError; QuorateError with code `not-supported` where the modules of Node.js are missing
 */
export function createTlsFetch({ servername, ...certificates }: EngineTls): Requester {
  const client = new HttpsClient(loadBuiltin('https') as typeof Https, {
    secureContext: createSecureContext(certificates),
    ...(servername !== undefined && { servername }),
  });
  const fetch: Fetch = async (url, { method = 'GET', headers, body, signal }) => {
    const request = { method, headers: Object.fromEntries(new Headers(headers)), body, signal: signal ?? undefined };
    const response = await client.send(url, request).catch((cause: unknown) => {
      throw new TypeError('fetch failed', { cause });
    });
    return toResponse(response);
  };
  return { fetch, closeConnections: () => client.close() };
}

/** Loads a Node.js module without an import, so that bundlers and browsers can load this file. */
function loadBuiltin(name: string): unknown {
  const { process } = globalThis as { readonly process?: { getBuiltinModule?(name: string): unknown } };
  const module = process?.getBuiltinModule?.(`node:${name}`);
  if (module !== undefined) return module;
  throw new QuorateError(
    'not-supported',
    `certificates in tls need node:${name}; on this runtime, pass a fetch that has the certificates`,
  );
}

function createSecureContext(certificates: EngineTls): Tls.SecureContext {
  const tls = loadBuiltin('tls') as typeof Tls;
  try {
    return tls.createSecureContext(certificates);
  } catch (error) {
    throw new InvalidOptionError('tls', reasonOf(error), 'a certificate with its matching, unencrypted key');
  }
}

function toResponse(response: IncomingMessage): Response {
  const status = response.statusCode!;
  const headers = Object.entries(response.headers).map(([name, value]): [string, string] => [name, String(value)]);
  // The `Response` constructor rejects a body for these statuses.
  if (![204, 205, 304].includes(status)) return new Response(toStream(response), { status, headers });
  response.resume();
  return new Response(null, { status, headers });
}

function toStream(response: IncomingMessage): ReadableStream<Uint8Array> {
  const chunks: AsyncIterator<Uint8Array, unknown> = response[Symbol.asyncIterator]();
  return new ReadableStream({
    async pull(controller) {
      const chunk = await chunks.next();
      if (chunk.done === true) controller.close();
      else controller.enqueue(chunk.value);
    },
    cancel: () => void response.destroy(),
  });
}
