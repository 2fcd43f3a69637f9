import {
  openTcpTransport,
  type StreamTransport,
  type StreamTransportOptions,
  type TlsOptions,
} from '../../../src/entries/transport/tcp.ts';
import { openWebSocketTransport } from '../../../src/entries/transport/websocket/node.ts';

/** The transports that the attacked cluster can use. `tls` is TCP with mutual TLS. */
export const TRANSPORTS = ['tcp', 'tls', 'websocket'] as const;

/** One of {@link TRANSPORTS}. */
export type TransportName = (typeof TRANSPORTS)[number];

/** A transport's name and settings. */
export interface TransportChoice {
  readonly transport: TransportName;
  /** For `tls`: the certificate of the node. */
  readonly tls?: TlsOptions;
}

/** Opens the transport of a cluster node, or of a client if `listens` is false. */
export function openTransport(
  { transport, tls }: TransportChoice,
  options: StreamTransportOptions & { readonly addresses?: Readonly<Record<string, string>> },
  listens: boolean,
): Promise<StreamTransport> {
  const all = { ...options, listen: listens ? { host: '127.0.0.1', port: 0 } : null };
  if (transport === 'websocket') return openWebSocketTransport(all);
  return openTcpTransport(tls === undefined ? all : { ...all, tls });
}
