import { once } from 'node:events';
import { createServer, type RequestListener, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { formatAddress, isLoopback } from '../../../core/address.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { reasonOf } from '../../../core/reason.ts';
import { Lifetime } from '../../../core/waiting/lifetime.ts';
import { fetchListener } from '../../../traffic/http/node/fetch-listener.ts';
import { expandApps, type Inspected } from '../app.ts';
import { inspectParts } from '../inspect.ts';
import { INSPECT_KEYS, type InspectOptions } from '../options.ts';
import type { Parts, PartsOrEngines } from '../parts.ts';
import { disksPart, processPart } from './parts.ts';

/** Options of {@link openInspection}. */
export interface OpenInspectionOptions extends Omit<InspectOptions, 'path'> {
  /** The port to listen on. @defaultValue 0: any free port, which you can read from `url` */
  readonly port?: number;
  /**
   * The address to listen on. To let other machines connect, use `0.0.0.0`, which requires a `token`.
   *
   * @defaultValue `'127.0.0.1'`: only programs on this machine can connect
   */
  readonly host?: string;
}

/** A status page with its own HTTP server. Made by {@link openInspection}. */
export interface OpenInspection extends AsyncDisposable {
  /** The URL of the page. */
  readonly url: string;
  /**
   * Stops the server and ends all open responses at once. Call this before you close the parts that it
   * shows. Closing twice is harmless.
   */
  close(): Promise<void>;
}

/**
 * The allowed option keys. They include the unused `path`, so that an application can pass the same options to
 * `inspect`.
 */
const KEYS = `port host ${INSPECT_KEYS}` as const;

/** The header size limit. The page sends no large headers, only a token. */
const MAX_HEADER_BYTES = 8 * 1024;

/**
 * Serves the status page on its own HTTP server: `await openInspection({ member }, { port: 4180 })`. It also shows this
 * process and the disks that hold the members' journals. To use your own server, see `inspectionListener`.
 *
 * `openInspection(app)` shows all parts of an app, and serves their metrics.
 *
 * @throws InvalidOptionError
 * @throws QuorateError with code `unknown-option` if an option name is misspelt, `address-in-use` if
 * the port is taken, or `address-unavailable` if the server cannot listen for another reason
 */
export async function openInspection(
  parts: Parts | PartsOrEngines | Inspected,
  options: OpenInspectionOptions = {},
): Promise<OpenInspection> {
  checkOptionKeys('openInspection', options as OpenInspectionOptions & InspectOptions, KEYS);
  const { host = '127.0.0.1', token } = options;
  const port = checkNumber('port', options.port ?? 0, { min: 0, max: 65_535 });
  if ((token === undefined || token === false) && !isLoopback(host)) {
    throw new InvalidOptionError('token', token, `set, because other machines can reach the inspection at ${host}`);
  }
  const namedParts = expandApps(parts);
  // Add the built-in `process` and `disks` sections, unless the application has passed its own under these names.
  const { process = processPart(), disks = disksPart(namedParts) } = namedParts;
  // Only programs on this machine can connect to a server without a token.
  const local = token === undefined && ({ token: false, payloads: options.payloads ?? 'dead' } as const);
  const inspectOptions = { ...pickOptions(options, INSPECT_KEYS), ...local };
  const inspection = inspectParts({ ...namedParts, process, disks }, parts, inspectOptions);
  try {
    const server = await listen(fetchListener(inspection, pickOptions(options, 'onError log')), host, port);
    const { port: boundPort } = server.address() as AddressInfo;
    const lifetime = new Lifetime('the inspector');
    const close = (): Promise<void> =>
      lifetime.close(async () => {
        await inspection.close();
        server.close();
        server.closeAllConnections();
        await once(server, 'close');
      });
    return { url: `http://${formatAddress(host, boundPort)}/`, close, [Symbol.asyncDispose]: close };
  } catch (error) {
    await inspection.close();
    throw error;
  }
}

/** Starts an HTTP server. @throws QuorateError if the address is in use or unavailable */
async function listen(listener: RequestListener, host: string, port: number): Promise<Server> {
  const server = createServer({ maxHeaderSize: MAX_HEADER_BYTES }, listener);
  try {
    server.listen(port, host);
    await once(server, 'listening');
    return server;
  } catch (cause) {
    const isUsed = (cause as { readonly code?: unknown }).code === 'EADDRINUSE';
    const code = isUsed ? 'address-in-use' : 'address-unavailable';
    const remedy = isUsed ? 'choose another port; 0 takes a free one' : 'choose an address of this machine';
    throw new QuorateError(code, `cannot listen on ${formatAddress(host, port)}: ${reasonOf(cause)}; ${remedy}`, {
      cause,
    });
  }
}
