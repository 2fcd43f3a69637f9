import type * as Transport from '@nats-io/transport-node';
import { AsyncLocalStorage } from 'node:async_hooks';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { isIP, type Socket } from 'node:net';
import { checkServerIdentity, type ConnectionOptions } from 'node:tls';
import { backOffMs } from '../../../core/waiting/index.ts';
import type { ServerSettings } from '../../../engines/client/settings.ts';
import type { EngineTls } from '../../../engines/client/tls.ts';
import { storeError } from './errors.ts';
import type { Login } from './login.ts';

/** The reconnect backoff. It is short because sessions can expire while disconnected. */
const RECONNECT_BACKOFF = { backoffMs: 350, maxBackoffMs: 350 };

/** Connects to one of the servers. The client reconnects automatically. @throws QuorateError with outcome `failed` */
export async function dial(
  { connect }: typeof Transport,
  servers: readonly string[],
  login: Login,
  { tls: tlsOption, callTimeoutMs, random }: ServerSettings,
): Promise<Transport.NatsConnection> {
  // The client ignores the scheme and the query, and would send the login in plain text to a server that offers no TLS.
  const tls =
    tlsOption ?? (servers.some((server) => /^tls:\/\/|[?&](tls|ssl)=(true|1)(&|$)/i.test(server)) ? {} : null);
  const options = {
    servers: servers.map((server) => server.replace(/\/?\?.*/, '')),
    ...login,
    ...(tls !== null && { tls: withIdentityCheck(tls, servers) as Transport.TlsOptions }),
    timeout: callTimeoutMs,
    maxReconnectAttempts: -1,
    noAsyncTraces: true, // otherwise the client captures a stack trace for each request
    ignoreAuthErrorAbort: true, // a server that just started may not know its users yet
    reconnectTimeWait: RECONNECT_BACKOFF.backoffMs / 2,
    reconnectDelayHandler: () => backOffMs(RECONNECT_BACKOFF, 1, random),
  };
  return closeSocketsOnFailure(() => connect(options)).catch((error: unknown) => {
    throw storeError(error, 'failed');
  });
}

/**
 * Makes TLS verification work for servers that are given by IP address. The NATS client would check their certificates
 * against the name `localhost`, so this checks them against the configured hosts instead.
 */
function withIdentityCheck(tls: EngineTls, servers: readonly string[]): ConnectionOptions {
  const hosts = servers.map((server) => server.replace(/^\w+:\/\/|:\d+\/?$/g, '').replace(/^\[|\]$/g, ''));
  if (tls.servername !== undefined || !hosts.some((host) => isIP(host) !== 0)) return tls;
  return {
    ...tls,
    checkServerIdentity(name, certificate) {
      const errors = (name === 'localhost' ? hosts : [name]).map((host) => checkServerIdentity(host, certificate));
      return errors.includes(undefined) ? undefined : errors[0];
    },
  };
}

/** The diagnostics channel on which Node.js publishes each new client socket. */
const NEW_SOCKETS = 'net.client.socket';

/**
 * Runs an action, and closes its sockets if it fails. The client leaks a socket when a server sends no greeting, and
 * exposes no handle to it.
 */
async function closeSocketsOnFailure<Result>(action: () => Promise<Result>): Promise<Result> {
  const context = new AsyncLocalStorage<Socket[]>();
  const sockets: Socket[] = [];
  const trackSocket = (message: unknown): void => void context.getStore()?.push((message as { socket: Socket }).socket);
  subscribe(NEW_SOCKETS, trackSocket);
  try {
    return await context.run(sockets, action);
  } catch (error) {
    for (const socket of sockets) socket.destroy();
    throw error;
  } finally {
    unsubscribe(NEW_SOCKETS, trackSocket);
  }
}

/** Closes a connection, including any socket that is still waiting for a server's greeting. */
export async function closeConnection(connection: Transport.NatsConnection): Promise<void> {
  await connection.close();
  (connection as { protocol?: { transport?: { discard?(): void } } }).protocol?.transport?.discard?.();
}
