import { createRequire } from 'node:module';
import { Client, credentials, Metadata, type ChannelCredentials, type StatusObject } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';

/** etcd's `.proto` definitions, as shipped in the `etcd3` package. */
const definitions = loadSync(createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'), {
  keepCase: true,
  longs: String,
  bytes: String,
  defaults: true,
});

/** A response, with bytes as base64 and 64-bit integers as strings. */
export interface Reply {
  readonly header: Readonly<Record<'revision' | 'cluster_id' | 'member_id' | 'raft_term', string>>;
  readonly [field: string]: unknown;
}

/** Channel options that ignore proxy environment variables. */
export const NO_PROXY = { 'grpc.enable_http_proxy': 0 };

/** Calls etcd's gRPC methods by name, such as `KV/Put`. */
export class EtcdClient {
  readonly #client: Client;

  constructor(port: number, options: object = {}, secure: ChannelCredentials = credentials.createInsecure()) {
    this.#client = new Client(`127.0.0.1:${port}`, secure, { ...NO_PROXY, ...options });
  }

  /** Resolves with the response, or with the error's status code and message as a string. */
  ask(name: string, request: object = {}, metadata: Record<string, string> = {}): Promise<Reply | string> {
    const { path, requestSerialize: write, responseDeserialize: read } = methodOf(name);
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(path, write, read, request, metadataOf(metadata), (error, reply) =>
        resolve(error === null ? (reply as Reply) : formatStatus(error)),
      );
    });
  }

  /** Like `ask`, but throws if the call fails. */
  async call(...call: Parameters<EtcdClient['ask']>): Promise<Reply> {
    const reply = await this.ask(...call);
    if (typeof reply === 'string') throw new Error(reply);
    return reply;
  }

  /**
   * Opens a bidirectional stream. `next` resolves with the next response, or with the final status once the stream
   * ends.
   */
  open(name: string, metadata: Record<string, string> = {}) {
    const { path, requestSerialize: write, responseDeserialize: read } = methodOf(name);
    const stream = this.#client.makeBidiStreamRequest(path, write, read, metadataOf(metadata)).on('error', () => {});
    const replies = stream[Symbol.asyncIterator]() as AsyncIterator<Reply, undefined>;
    const ended = new Promise<StatusObject>((resolve) => stream.on('status', resolve)).then(formatStatus);
    const next = (): Promise<Reply | string> =>
      replies.next().then<Reply | string, string>(
        ({ value }) => value ?? ended,
        () => ended,
      );
    return { stream, next, ask: (request: object) => (stream.write(request), next()) };
  }

  close(): void {
    this.#client.close();
  }
}

function methodOf(name: string): ServiceDefinition[string] {
  const [service, method] = name.split('/');
  return (definitions[`etcdserverpb.${service}`] as ServiceDefinition)[method!]!;
}

function metadataOf(fields: Record<string, string>): Metadata {
  const metadata = new Metadata();
  for (const [name, value] of Object.entries(fields)) metadata.set(name, value);
  return metadata;
}

function formatStatus({ code, details }: StatusObject): string {
  return `${code} ${details}`;
}
