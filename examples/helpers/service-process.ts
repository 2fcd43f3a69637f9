import { parseAddress, type Transport } from 'quorate/core';
import { rpcServer, type Implementation } from 'quorate/rpc';
import { openTcpTransport } from 'quorate/transport/tcp';
import { serveParent } from './child-service.ts';

/** The cluster name of the examples' transports. */
export const CLUSTER = 'example';

/** The startup message that `Processes` sends to each child. */
export interface ServiceStart {
  readonly name: string;
  /** The addresses of all processes, by name. */
  readonly addresses: Readonly<Record<string, string>>;
  /** The folder for database files. */
  readonly directory: string;
  /** Example-specific settings. */
  readonly settings?: unknown;
}

/** Runs in a child of `Processes`: serves the RPC implementation that `implement` returns. */
export function serveProcess(implement: (start: ServiceStart, transport: Transport) => Promise<Implementation>): void {
  serveParent<ServiceStart>(async (start) => {
    const { name, addresses } = start;
    const listen = parseAddress('address', addresses[name]);
    const transport = await openTcpTransport({ id: name, cluster: CLUSTER, listen, addresses });
    const server = rpcServer({
      services: [await implement(start, transport)],
      onError: () => {}, // failures are deliberate, and the example checks the outcome
    });
    server.listen(transport);
    return async () => {
      await server.close();
      await transport.close();
    };
  });
}
