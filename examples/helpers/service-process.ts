import { parseAddress, type Transport } from 'quorate/core';
import { rpcServer, type Implementation } from 'quorate/rpc';
import { openTcpTransport } from 'quorate/transport/tcp';
import { serveParent } from './child-service.js';

/** What the transports of an example are called. */
export const CLUSTER = 'example';

/** What a process of `Processes` is told when it starts. */
export interface ServiceStart {
  readonly name: string;
  /** Where all processes listen, by name. */
  readonly addresses: Readonly<Record<string, string>>;
  /** Where databases are. */
  readonly directory: string;
  /** What else the example tells its processes. */
  readonly settings?: unknown;
}

/** Serves what `implement` returns, as a process that `Processes` started. */
export function serveProcess(implement: (start: ServiceStart, transport: Transport) => Promise<Implementation>): void {
  serveParent<ServiceStart>(async (start) => {
    const { name, addresses } = start;
    const listen = parseAddress('address', addresses[name]);
    const transport = await openTcpTransport({ id: name, cluster: CLUSTER, listen, addresses });
    const server = rpcServer({
      services: [await implement(start, transport)],
      onError: () => {}, // calls fail on purpose, and the example checks what comes of it
    });
    server.listen(transport);
    return async () => {
      await server.close();
      await transport.close();
    };
  });
}
