import { messagePackCodec } from '../../../src/entries/codec.ts';
import type { Transport } from '../../../src/entries/core.ts';
import {
  rpcClient,
  rpcServer,
  type Implementation,
  type RpcClient,
  type RpcClientOptions,
  type RpcServer,
  type RpcServerOptions,
} from '../../../src/entries/rpc.ts';
import { MemoryNetwork, type MemoryNetworkOptions } from '../../../src/entries/transport/memory.ts';
import { VirtualTime } from '../../support/virtual-time.ts';

/** Servers and clients on a network with a latency of 1 ms and virtual time. */
export class Scene extends VirtualTime {
  readonly network: MemoryNetwork;

  readonly #transports = new Map<string, Transport>();
  readonly #limits: object;

  constructor({
    maxMessageBytes,
    ...options
  }: Pick<MemoryNetworkOptions, 'maxQueuedMessages'> & { maxMessageBytes?: number } = {}) {
    super();
    this.#limits = maxMessageBytes === undefined ? {} : { maxMessageBytes };
    this.network = new MemoryNetwork({ latencyMs: 1, clock: this.clock, codec: messagePackCodec(), ...options });
  }

  /** Opens a transport for the node and closes its previous one, as a process restart would. */
  transport(id: string): Transport {
    void this.#transports.get(id)?.close();
    const transport = this.network.transport(id, this.#limits);
    this.#transports.set(id, transport);
    return transport;
  }

  /** Starts a server on its own transport. */
  async server(
    id: string,
    services: Implementation | readonly Implementation[],
    options: Partial<RpcServerOptions> = {},
  ): Promise<RpcServer> {
    const server = rpcServer({ services: [services].flat(), clock: this.clock, ...options });
    server.listen(this.transport(id));
    await this.clock.run(0);
    return server;
  }

  async client(servers: RpcClientOptions['servers'], options: Partial<RpcClientOptions> = {}): Promise<RpcClient> {
    const transport = options.transport ?? this.transport('client');
    const client = rpcClient({ transport, servers, clock: this.clock, random: () => 0, ...options });
    await this.clock.run(0);
    return client;
  }
}
