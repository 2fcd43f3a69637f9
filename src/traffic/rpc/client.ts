import type { RetryBudget } from '../../core/calls/retry-budget.ts';
import type { Clock } from '../../core/clock.ts';
import type { NodeId } from '../../core/node-id.ts';
import { checkOptionKeys } from '../../core/options.ts';
import type { LogOptions } from '../../core/report.ts';
import type { Transport } from '../../core/transport.ts';
import type { Members } from '../../host/members/member-source.ts';
import type { ReadyOptions } from '../../host/requests/ready-options.ts';
import { Attempts, type AnyBalancer } from './attempts.ts';
import { checkMaxCalls } from './call-limit.ts';
import { checkClientOptions } from './client-options.ts';
import { preferredCodecs, type CallCodec } from './codecs.ts';
import type { Methods, ServiceDefinition } from './contract.ts';
import { Endpoint } from './endpoint.ts';
import type { Middleware } from './middleware.ts';
import type { OutgoingCall } from './outgoing-call.ts';
import { ServerProbe } from './server-probe.ts';
import { RpcServerList, type RpcServers } from './servers.ts';
import { serviceClient, type ClientSettings, type ServiceClient } from './service-client.ts';
import { TransportAddresses, TransportSender } from './transport-sender.ts';

/** Options of {@link rpcClient}. */
export interface RpcClientOptions extends LogOptions {
  /** The transport that connects the client to the servers. It stays open when the client closes. */
  readonly transport: Transport;
  /** The servers to call: see {@link RpcServers}. This node's own id stands for the RPC server on `transport`. */
  readonly servers: RpcServers | Members;
  /**
   * Whether an empty list from a source removes all servers. Set it if a custom source is authoritative: the address of
   * a server that is gone may be given to another service.
   *
   * @defaultValue true for `kubernetesEndpoints`. Otherwise the last servers stay, since an empty list more often means
   * that discovery failed
   */
  readonly allowEmpty?: boolean;
  /** Wraps each call, including all its attempts. The first middleware is the outermost. @defaultValue none */
  readonly middleware?: Iterable<Middleware<OutgoingCall>>;
  /**
   * The timeout of a call across all attempts, in milliseconds, unless the call or its method sets one.
   *
   * @defaultValue 5000: long enough to notice that a server has restarted
   */
  readonly timeoutMs?: number;
  /** The maximum number of attempts per call. Attempts that reached no handler do not count. @defaultValue 3 */
  readonly maxAttempts?: number;
  /**
   * The maximum number of open calls, including idle streams. Further calls fail with the code `overloaded`. Clients on
   * one transport share the limit, and the last one to set it decides.
   *
   * @defaultValue no limit
   */
  readonly maxCalls?: number;
  /**
   * How long to wait for a response before an idempotent call is also sent to a second server, in milliseconds. Use the
   * 95th percentile of your latency.
   *
   * @defaultValue none: calls are not hedged
   */
  readonly hedgeMs?: number;
  /**
   * Limits retries to a fraction of all calls.
   *
   * @defaultValue `new RetryBudget()`, which allows 1 retry for every 5 calls, plus 10 retries per second
   */
  readonly budget?: RetryBudget;
  /**
   * Picks the server for each call. Pass a balancer that has no servers yet. It may be wrapped in layers.
   *
   * @defaultValue `PowerOfTwoChoices`, among the servers with the preferred `priority`. A server that
   * fails five calls in a row is avoided for 15 s
   */
  readonly balancer?: AnyBalancer;
  /**
   * Codecs in order of preference, such as `protobufCodec(root)`. A call uses the first one that both the server and
   * the method support, or else MessagePack.
   *
   * @defaultValue none
   */
  readonly codecs?: Iterable<CallCodec>;
  /**
   * Called if `servers` is an async iterable, and that iterable fails or yields an unusable list.
   *
   * @defaultValue none: the errors go to `log`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /** @defaultValue `systemClock` */
  readonly clock?: Clock;
  /** The source of jitter for retries: uniform in [0, 1). @defaultValue `systemRandom` */
  readonly random?: () => number;
}

const OPTION_KEYS =
  'transport servers allowEmpty middleware timeoutMs maxAttempts maxCalls hedgeMs budget balancer codecs onError log clock random';

/** The servers of an {@link RpcClient}. */
export interface RpcClientStatus {
  /** Whether the list of servers is known. Until then, a short list does not mean that there are no other servers. */
  readonly isKnown: boolean;
  /** Why the source failed, or what was wrong with its last list; `null` if nothing was. */
  readonly sourceError: unknown;
  /** The listed servers. One is avoided for a while after it has announced its shutdown, or failed repeatedly. */
  readonly servers: readonly { readonly id: NodeId; readonly isAvoided: boolean }[];
}

/** A client that calls RPC services over a transport. Create one with {@link rpcClient}. */
export class RpcClient implements AsyncDisposable {
  readonly #endpoint: Endpoint;
  readonly #restartProbe: ServerProbe;
  readonly #reconnected = (id: NodeId): void => void this.#servers.restoreOnceServing(id, this.#restartProbe);
  readonly #addresses: TransportAddresses;
  readonly #servers: RpcServerList;
  readonly #clock: Clock;
  /** Builds the call settings for a service, which may have its own codec. */
  readonly #createSettings: (serviceCodec: CallCodec | undefined) => ClientSettings;

  /** @throws InvalidOptionError */
  constructor(options: RpcClientOptions) {
    const { transport } = options;
    checkOptionKeys('rpcClient', options, OPTION_KEYS);
    const { middleware, timeoutMs, codecs, ...settings } = checkClientOptions(options);
    const { clock, balancer } = settings;
    const maxCalls = options.maxCalls === undefined ? undefined : checkMaxCalls(options.maxCalls);
    this.#endpoint = Endpoint.of(transport, clock);
    this.#clock = clock;
    this.#addresses = new TransportAddresses(transport);
    try {
      this.#servers = new RpcServerList(options, this.#addresses, balancer, clock);
    } catch (error) {
      void this.#endpoint.removeClient(this);
      throw error;
    }
    this.#endpoint.addClient(this);
    this.#restartProbe = new ServerProbe(this.#endpoint, this.#clock);
    this.#endpoint.requests.onPeerUp.add(this.#reconnected);
    if (maxCalls !== undefined) this.#endpoint.requests.limitPending(maxCalls);
    const createSender = (preferred: readonly CallCodec[]): TransportSender =>
      new TransportSender(this.#endpoint, preferred, settings);
    const defaultSender = createSender(codecs);
    this.#createSettings = (serviceCodec) => {
      const sender = serviceCodec === undefined ? defaultSender : createSender(preferredCodecs(serviceCodec, codecs));
      const { closed } = this.#endpoint;
      const shared = { ...settings, sender, closed, health: this.#servers, onNoServer: this.#servers.restoreAll };
      const send: ClientSettings['send'] = (input, call) => new Attempts(shared, input, call).send();
      return { middleware, timeoutMs, codecs, warner: settings.warner, send: this.#servers.withDiagnostics(send) };
    };
  }

  /**
   * Returns the functions of a service: `await client.service(stock).reserve({ item: 'a' })`. Create them once and
   * reuse them.
   */
  service<M extends Methods>(definition: ServiceDefinition<M>): ServiceClient<M> {
    return serviceClient(definition, this.#createSettings(definition.codec));
  }

  /**
   * Resolves when the list of servers is known, and one of them has answered. It calls no method of a service.
   *
   * @throws QuorateError with code `not-ready` after `timeoutMs`, whose message says why; ClosedError; the signal's reason
   */
  async ready(options?: ReadyOptions): Promise<void> {
    const probe = new ServerProbe(this.#endpoint, this.#clock, () => this.#servers.wake());
    try {
      await this.#servers.ready(
        options,
        (id) => probe.answered.has(id),
        (id) => void probe.probe(id),
      );
    } finally {
      probe.stop();
    }
  }

  /** Returns the state of the list of servers. The transport's `status()` says why a server is unreachable. */
  status(): RpcClientStatus {
    return this.#servers.status();
  }

  /** Called when a server announces that it stops soon and wants no further calls. @internal */
  serverLeaves(server: NodeId): void {
    this.#servers.avoid(server);
  }

  /**
   * Closes the client. Open calls are rejected, unless another client or server still uses the transport. Safe to call
   * twice.
   */
  async close(): Promise<void> {
    this.#endpoint.requests.onPeerUp.delete(this.#reconnected);
    this.#restartProbe.stop();
    this.#servers.close();
    this.#addresses.close();
    await this.#endpoint.removeClient(this);
  }

  /** The same as {@link RpcClient.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Creates an RPC client. It finds the servers, picks one for each call, and retries on another server when that is
 * safe.
 *
 * With `listen: null`, a transport's `id` is random by default. If two clients use the same id, the server's transport
 * reports `same-id`.
 *
 * One `RpcServer` and any number of `RpcClient`s can share a transport. A stream's sender pauses while 768 KiB are in
 * flight.
 *
 * Bytes in an input arrive as a `Uint8Array`, even if they were a `Buffer`. JSON leaves out methods and calls `toJSON`,
 * so a `Date` in an input arrives as a string, and is refused in a `type<T>()`. An input that would not fit into the
 * server's heap fails with `too-large`, or with `overloaded` if the heap is only busy.
 *
 * @throws InvalidOptionError
 */
export function rpcClient(options: RpcClientOptions): RpcClient {
  return new RpcClient(options);
}
