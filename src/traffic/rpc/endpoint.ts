/**
 * Connects RPC to a transport: routes incoming calls to the RPC server, and carries the outgoing calls of clients on
 * the same channel.
 */
import type { Clock } from '../../core/clock.ts';
import { MalformedError, QuorateError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { Transport } from '../../core/transport.ts';
import { Lifetime } from '../../core/waiting/index.ts';
import { transportStateOf } from '../../host/driver/transport-state.ts';
import { ChannelRequests, RequestError } from '../../host/requests/request.ts';
import { replyDroppedEnvelope, type RequestContext } from '../../host/requests/serve.ts';
import type { Deliver, ServedCall } from './call-context.ts';
import type { CallLimit } from './call-limit.ts';
import { notEncodable } from './errors.ts';
import type { RpcServer } from './server.ts';
import { Streams } from './streams/streams.ts';
import { guardCalls } from './transport-guard.ts';
import { WaitingReplies, type UnsentReason } from './waiting-replies.ts';

/** The name of the transport channel that carries the calls of `rpcClient`. */
const CHANNEL = 'rpc';

/** The request with which a server notifies its clients that it is shutting down. */
export const LEAVING = { leaving: true };

/** An RPC client that uses an endpoint. */
interface Client {
  serverLeaves(server: NodeId): void;
}

declare module '../../host/driver/transport-state.ts' {
  interface TransportState {
    /** By the name of their channel. */
    rpcEndpoints?: Map<string, Endpoint>;
  }
}

/** The RPC state of one channel, for incoming and outgoing calls. One server and any number of clients share it. */
export class Endpoint {
  readonly requests: ChannelRequests;
  readonly #lifetime = new Lifetime('the RPC endpoint');
  /** Aborts when the endpoint closes. */
  readonly closed = this.#lifetime.signal;
  /** The limit on the open calls of the server. Set by `serve`. */
  limit!: CallLimit;
  readonly #transport: Transport;
  readonly #channel: string;
  readonly #clock: Clock;
  readonly #clients = new Set<Client>();
  #server: RpcServer | null = null;
  #streams: Streams | null = null;
  #queuedReplies: WaitingReplies | null = null;

  private constructor(transport: Transport, clock: Clock, channel: string) {
    this.#transport = transport;
    this.#channel = channel;
    this.#clock = clock;
    this.requests = new ChannelRequests(transport.channel(channel), {
      clock,
      handler: (body, context) => this.#answer(body, context),
      onError: () => {}, // the RPC server has already reported the error and its cause
    });
    this.requests.ownId = transport.id;
    // The server counts single calls and streams itself, and a client has a limit only with `maxCalls`.
    this.requests.limitServing(Infinity);
    this.requests.limitPending(Infinity);
  }

  /** Returns the endpoint of a transport, and creates it on first use. */
  static of(transport: Transport, clock: Clock, channel = CHANNEL): Endpoint {
    const endpoints = (transportStateOf(transport).rpcEndpoints ??= new Map<string, Endpoint>());
    return endpoints.getOrInsertComputed(channel, () => new Endpoint(transport, clock, channel));
  }

  /**
   * Makes `server` answer the calls that arrive on this transport.
   *
   * @throws QuorateError with code `already-served` if another open server listens on the transport
   */
  serve(server: RpcServer, limit: CallLimit): void {
    if (this.#server !== null && !this.#server.isClosed) {
      const remedy = 'give all services to one server, or close the first one';
      throw new QuorateError('already-served', `another RPC server listens on this transport; ${remedy}`);
    }
    this.#server = server;
    this.limit = limit;
    guardCalls(this.#transport.channel(this.#channel));
  }

  /** The server that listens on this transport. @throws RequestError with code `not-served` if there is no server */
  get server(): RpcServer {
    if (this.#server !== null) return this.#server;
    throw new RequestError('not-served', 'this node has no RPC server; call server.listen(transport) on it');
  }

  get isServing(): boolean {
    return this.#server?.isClosed === false;
  }

  /** Whether `server` is the current server of this transport. False once another server has replaced it. */
  isServedBy(server: RpcServer): boolean {
    return this.#server === server;
  }

  addClient(client: Client): void {
    this.#clients.add(client);
  }

  /**
   * Removes a client, and closes the endpoint if no client or server is left. A closed server still counts: it keeps
   * refusing calls, so that callers learn at once that it has closed.
   */
  async removeClient(client: Client): Promise<void> {
    this.#clients.delete(client);
    if (this.#clients.size > 0 || this.#server !== null) return;
    const endpoints = transportStateOf(this.#transport).rpcEndpoints!;
    if (endpoints.get(this.#channel) === this) endpoints.delete(this.#channel);
    this.#streams?.stop();
    await this.#lifetime.close(() => this.requests.close());
  }

  /**
   * The streams of the transport.
   *
   * @throws QuorateError with code `not-supported` if the transport does not keep messages in order
   */
  get streams(): Streams {
    return (this.#streams ??= new Streams(this.#transport, this.#clock, this.#channel));
  }

  /** Sends the output of a call that came on this transport. */
  readonly deliver: Deliver = (output, call, context) => {
    const caller = call.caller as RequestContext;
    let reason: UnsentReason;
    try {
      reason = this.requests.tryReply(caller, output);
    } catch (cause) {
      throw notEncodable('the codec of the transport', cause);
    }
    return reason === 'queue-full' ? this.#deliverLater(output, caller, context) : checkSent(reason, caller, context);
  };

  /** Queues an output while the transport's send queue is full. */
  #deliverLater(output: unknown, caller: RequestContext, context: ServedCall): Promise<null> {
    const send = (copy: unknown): UnsentReason =>
      context.isAbandoned ? 'cancelled' : this.requests.tryReply(caller, copy);
    this.#queuedReplies ??= new WaitingReplies(this.#clock);
    return this.#queuedReplies.add(caller.from, output, send).then((reason) => checkSent(reason, caller, context));
  }

  /** The peers that are connected now. */
  connected(): Set<NodeId> {
    const { peers } = this.#transport.status();
    return new Set(peers.filter(({ connected }) => connected).map(({ id }) => id));
  }

  #answer(body: unknown, context: RequestContext): unknown {
    if (Array.isArray(body) && body.length === 0 && this.#server?.isClosed === true)
      throw new RequestError('draining', 'the server has closed'); // the probe of a client's `ready`
    if (Array.isArray(body)) return this.server.answerRequest(body, context, this);
    if ((Object(body) as Partial<typeof LEAVING>).leaving !== true)
      throw new MalformedError('the request is not a call');
    for (const client of this.#clients) client.serverLeaves(context.from);
    return null;
  }
}

function checkSent(reason: UnsentReason, caller: RequestContext, context: ServedCall): null {
  if (reason === null) return null;
  if (reason === 'cancelled') throw context.abandonedError();
  const { code, message, outcome, details } = replyDroppedEnvelope(reason, caller.run, caller.id);
  throw new RequestError(code, message, { outcome, details });
}
