import { parseAddress } from '../../../core/address.ts';
import { InvalidOptionError, OverloadedError } from '../../../core/errors.ts';
import { isRecord } from '../../../core/members.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { type Report, Reporter } from '../../../core/report.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import { skipsInvalid } from '../../../host/members/follow-source.ts';
import type { ReadyOptions } from '../../../host/requests/ready-options.ts';
import { Attempts, type Attempt, type AttemptsOptions } from '../attempts.ts';
import { checkClientOptions, type ResolvedClientOptions } from '../client-options.ts';
import { messagePack, preferredCodecs, type CallCodec } from '../codecs.ts';
import { streamsInput, type Methods, type ServiceDefinition } from '../contract.ts';
import { withMetadata } from '../header-metadata.ts';
import { OpenCalls } from '../open-calls.ts';
import { encodeInput, type OutgoingCall } from '../outgoing-call.ts';
import { RpcServerList, type ServerAddresses } from '../servers.ts';
import { serviceClient, type ServiceClient } from '../service-client.ts';
import { isAnyIterable } from '../streams/send-each.ts';
import {
  checkGrpcOptions,
  createClientTlsContext,
  type GrpcClientOptions,
  type GrpcSettings,
} from './client-options.ts';
import { ClientStream, type GrpcTarget } from './client-stream.ts';
import { Connections, type GrpcConnectionStatus } from './connections.ts';
import { grpcTypeOf } from './fields.ts';
import { ENCODINGS } from './messages.ts';
import { OutgoingItems } from './outgoing-items.ts';
import type { GrpcTlsOptions } from './tls.ts';

/** The state and counts of a {@link GrpcClient}. */
export interface GrpcClientStatus {
  /** The state of the client: `open`, or `closed` once `close` is called. */
  readonly state: 'open' | 'closed';
  /** The number of open calls, including those that wait for a connection. */
  readonly calls: number;
  /** The number of open connections, including those that are draining. */
  readonly connections: number;
  /** The state of each server. */
  readonly servers: readonly GrpcConnectionStatus[];
}

const OPTION_KEYS =
  'servers allowEmpty tls authority compression maxMessageBytes maxCalls connectTimeoutMs keepAliveMs keepAliveTimeoutMs middleware timeoutMs maxAttempts hedgeMs budget balancer codecs onError log clock random';

/** Calls services over gRPC: see {@link grpcClient}. */
export class GrpcClient implements AsyncDisposable {
  readonly #options: ResolvedClientOptions;
  readonly #settings: GrpcSettings;
  readonly #report: Report;
  readonly #connections: Connections;
  readonly #streams: OpenCalls<ClientStream>;
  readonly #servers: RpcServerList;
  readonly #lifetime = new Lifetime('the gRPC client');

  /** @throws InvalidOptionError */
  constructor(options: GrpcClientOptions) {
    const { servers: given } = options;
    const servers = isRecord(given) ? Object.values(given) : given;
    checkOptionKeys('grpcClient', options, OPTION_KEYS);
    const { clock, random, balancer } = (this.#options = checkClientOptions(options));
    const settings = (this.#settings = checkGrpcOptions(options));
    const report = (this.#report = new Reporter(options).failures('the gRPC client has a problem'));
    this.#connections = new Connections({ settings, clock, report }, random);
    this.#streams = new OpenCalls(clock);
    const listOptions = { ...pickOptions(options, 'balancer allowEmpty onError log clock'), servers };
    this.#servers = new RpcServerList(listOptions, createAddressHooks(servers, this.#connections), balancer, clock);
  }

  /**
   * Connects to the servers, and resolves when the list is known and one connection is ready.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`; ClosedError; the signal's reason
   */
  ready(options?: ReadyOptions): Promise<void> {
    const connect = (address: string): void => {
      try {
        this.#connections.connectionTo(address);
      } catch {
        // The server is failing, which `status()` shows. It is dialed again after its backoff.
      }
    };
    return this.#servers.ready(options, (address) => this.#connections.statusOf(address).state === 'ready', connect);
  }

  /**
   * Returns the functions of a service: `await client.service(stock).reserve({ item: 'a' })`. Create them once and
   * reuse them.
   */
  service<M extends Methods>(definition: ServiceDefinition<M>): ServiceClient<M> {
    const { name, methods, codec } = definition;
    const { middleware, timeoutMs, codecs: clientCodecs, ...common } = this.#options;
    const codecs = preferredCodecs(codec, clientCodecs);
    const targets = new Map(Object.keys(methods).map((method) => [method, createTarget(codecs, name, method)]));
    const options: AttemptsOptions = {
      ...common,
      sender: { request: (attempt) => this.#request(attempt, targets.get(attempt.call.method)!) },
      health: this.#servers,
      onNoServer: () => {
        this.#lifetime.requireOpen(); // throwing here ends a call that is waiting for a server
        this.#servers.restoreAll();
      },
    };
    const send = this.#servers.withDiagnostics((input, call) =>
      this.#send(options, targets.get(call.method)!, input, call),
    );
    return serviceClient(definition, { middleware, timeoutMs, codecs, send, warner: common.warner });
  }

  /** Returns the current state and counts. */
  status(): GrpcClientStatus {
    return {
      state: this.#lifetime.isClosed ? 'closed' : 'open',
      calls: this.#streams.size,
      connections: this.#connections.size,
      servers: this.#options.balancer.nodes.map((address) => this.#connections.statusOf(address)),
    };
  }

  /** Replaces the certificates. Only new connections use them. @throws InvalidOptionError */
  setTls(tls: GrpcTlsOptions): void {
    this.#settings.secureContext = createClientTlsContext(tls);
  }

  /** Cancels open calls with the code `closed`, and closes all connections. Safe to call twice. */
  close(): Promise<void> {
    this.#servers.close();
    this.#streams.close();
    return this.#lifetime.close(() => this.#connections.close());
  }

  /** The same as {@link GrpcClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Sends an attempt, and resolves with its output. @throws synchronously if the attempt cannot be sent */
  #request(attempt: Attempt, target: GrpcTarget): Promise<unknown> {
    const { to, input, call, signal } = attempt;
    const { maxCalls, authority, compresses } = this.#settings;
    signal?.throwIfAborted();
    if (this.#streams.size >= maxCalls)
      throw new OverloadedError('the gRPC client', `${maxCalls} open calls (maxCalls)`);
    const fields = withMetadata(requestHeadersOf(target, authority?.text ?? to), call.metadata, this.#options.warner);
    if (compresses) fields['grpc-encoding'] = 'gzip';
    const body = input instanceof OutgoingItems ? input : encodeInput(call, target.codecs, input);
    const connection = this.#connections.connectionTo(to);
    const stream = new ClientStream({ attempt, target, fields, body, connection }, this.#settings, this.#streams);
    this.#streams.add(stream);
    connection.add(stream);
    return stream.output;
  }

  async #send(options: AttemptsOptions, target: GrpcTarget, input: unknown, call: OutgoingCall): Promise<unknown> {
    this.#lifetime.requireOpen();
    const items = streamsInput(call.stream)
      ? new OutgoingItems(input, (item) => encodeInput(call, target.codecs, item), call)
      : undefined;
    try {
      return await new Attempts(options, items ?? input, call).send();
    } finally {
      items?.close(this.#report);
    }
  }
}

/**
 * Creates the hooks with which the server list validates addresses, and drains connections to removed servers.
 *
 * @throws InvalidOptionError
 */
function createAddressHooks(servers: unknown, connections: Connections): ServerAddresses {
  const allowed = "a list of addresses, such as ['stock:50051'], or a source of them";
  if (!isAnyIterable(servers)) throw new InvalidOptionError('servers', servers, allowed);
  const check = (option: string, address: unknown): string => (parseAddress(option, address), address as string);
  return {
    check,
    replace(addresses) {
      if (!skipsInvalid(servers)) for (const address of addresses) check('a server of the source', address);
      connections.retainOnly(addresses);
    },
  };
}

function requestHeadersOf({ path, contentType }: GrpcTarget, authority: string): Record<string, string> {
  return {
    ':method': 'POST',
    ':path': `/${path}`,
    ':authority': authority,
    'content-type': contentType,
    te: 'trailers',
    'grpc-accept-encoding': ENCODINGS,
    'user-agent': 'grpc-node-quorate',
  };
}

function createTarget(candidates: readonly CallCodec[], service: string, method: string): GrpcTarget {
  const path = `${service}/${method}`;
  for (const codec of candidates) {
    const codecs = codec.of(service, method);
    if (codecs !== undefined) return { path: codecs.path ?? path, contentType: grpcTypeOf(codec.type), codecs };
  }
  return { path, contentType: 'application/grpc+msgpack', codecs: { input: messagePack, output: messagePack } };
}

/**
 * Creates a gRPC client for servers in any language. Like `rpcClient`, it picks a server for each call, and retries on
 * another server when that is safe. It connects on demand, and keeps the process alive only while a call is open.
 *
 * Reconnects back off from 0.1 to 2 s. After a GOAWAY, or when a source drops a server, its open calls finish and new
 * ones go elsewhere. Calls wait while their server is at its limit of streams. Unless `keepAliveMs` is `Infinity`, the
 * client pings a server when a call times out without any response.
 *
 * A response without a status fails with `internal`, one that is not gRPC with `not-rpc`, and several messages or none
 * instead of one with `not-supported`. These have the outcome `unknown`, and are not retried. Common HTTP errors follow
 * gRPC's standard mapping instead: 404 gives `unknown-method`, and 429, 502, 503 and 504 give `unavailable`.
 *
 * @throws InvalidOptionError
 */
export function grpcClient(options: GrpcClientOptions): GrpcClient {
  return new GrpcClient(options);
}
