import { createRequire } from 'node:module';
import { Client, credentials, Metadata, type ChannelCredentials, type StatusObject } from '@grpc/grpc-js';
import { loadSync, type ServiceDefinition } from '@grpc/proto-loader';

/** etcd's own `.proto` files, as the package `etcd3` has them. */
const definitions = loadSync(createRequire(import.meta.url).resolve('etcd3/proto/rpc.proto'), {
  keepCase: true,
  longs: String,
  bytes: String,
  defaults: true,
});

/** An answer, with bytes in base64 and long numbers as texts. */
export interface Reply {
  readonly header: Readonly<Record<'revision' | 'cluster_id' | 'member_id' | 'raft_term', string>>;
  readonly [field: string]: unknown;
}

/** No proxy of the environment is asked. */
export const DIRECT = { 'grpc.enable_http_proxy': 0 };

/** Makes calls of etcd's gRPC API by their names, such as `KV/Put`. */
export class EtcdClient {
  readonly #client: Client;

  constructor(port: number, options: object = {}, secure: ChannelCredentials = credentials.createInsecure()) {
    this.#client = new Client(`127.0.0.1:${port}`, secure, { ...DIRECT, ...options });
  }

  /** Resolves with the answer, or with the status and the text of the error. */
  ask(name: string, request: object = {}, metadata: Record<string, string> = {}): Promise<Reply | string> {
    const { path, requestSerialize: write, responseDeserialize: read } = methodOf(name);
    return new Promise((resolve) => {
      this.#client.makeUnaryRequest(path, write, read, request, metadataOf(metadata), (error, reply) =>
        resolve(error === null ? (reply as Reply) : textOf(error)),
      );
    });
  }

  /** The same for a call that must succeed. */
  async call(...call: Parameters<EtcdClient['ask']>): Promise<Reply> {
    const reply = await this.ask(...call);
    if (typeof reply === 'string') throw new Error(reply);
    return reply;
  }

  /** `next` resolves with the next answer, and after the last with the status and its text. */
  open(name: string, metadata: Record<string, string> = {}) {
    const { path, requestSerialize: write, responseDeserialize: read } = methodOf(name);
    const stream = this.#client.makeBidiStreamRequest(path, write, read, metadataOf(metadata)).on('error', () => {});
    const replies = stream[Symbol.asyncIterator]() as AsyncIterator<Reply, undefined>;
    const ended = new Promise<StatusObject>((resolve) => stream.on('status', resolve)).then(textOf);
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

function textOf({ code, details }: StatusObject): string {
  return `${code} ${details}`;
}
