import { isBytes } from '../../core/bytes.ts';
import { MalformedError, OverloadedError, type QuorateError } from '../../core/errors.ts';
import { isNodeId, type NodeId } from '../../core/node-id.ts';
import type { DropReason } from '../../core/transport.ts';
import type { Position } from '../consensus/joining.ts';
import { groupChannelName } from '../driver/group.ts';
import { restrictToOwnCluster } from '../log/cluster-requests.ts';
import { NotLeaderError } from '../log/log-errors.ts';
import type { OnAppended } from '../log/proposals.ts';
import { throwForRemoteCaller } from '../log/state-machine.ts';
import type { CallOptions } from '../requests/call-options.ts';
import { ChannelRequests, RequestError, type RequestOptions } from '../requests/request.ts';
import type { RequestContext } from '../requests/serve.ts';
import type { BlockedCallers } from './blocked-callers.ts';
import { DuplicateFilter } from './duplicate-filter.ts';
import { packResult } from './forwarded-result.ts';
import { AnswerChannel } from './forwarding-answers.ts';
import { PositionedBody, withPositions } from './forwarding-channel.ts';
import type { ForwardingOptions } from './protocol-view.ts';

/** The node's methods that {@link Forwarding} calls on behalf of other servers. */
export interface ForwardingHost {
  /** Proposes a command on this server. Fails if this server is not the leader: a command travels at most one hop. */
  propose(command: Uint8Array, options: CallOptions, onAppended?: OnAppended): Promise<unknown>;
  /** Resolves when a proposal that this server refused as `overloaded` is worth retrying. */
  drained(options: CallOptions): Promise<void>;
}

/**
 * Receives the position at which the leader has appended a forwarded proposal. The entry may not be committed yet.
 *
 * @param endRequest - stops waiting for the leader's reply
 * @param leaderTime - the leader's clock when it sent the receipt
 */
export type OnReceipt = (position: Position, endRequest: () => void, leaderTime: number) => void;

/**
 * The body of a long-poll request that an overloaded leader answers once it accepts proposals again. The body of every
 * other request is an encoded command.
 */
const WAIT_FOR_CAPACITY = null;

/** The limit on a follower's pending proposals: as many entries as fit into the default `maxUncommittedBytes`. */
export const MAX_FORWARDED = 262_144;

/** The limit on open {@link WAIT_FOR_CAPACITY} requests. Further requests are answered at once. */
const MAX_LONG_POLLS = 4096;

/**
 * Forwards proposals from followers to the leader, and proposes the commands that other servers forward. A proposal is
 * never resent after a loss: the first copy may have arrived, and only the caller knows whether the command may be
 * applied twice.
 */
export class Forwarding {
  readonly duplicates = new DuplicateFilter();
  /** Whether another server has ever forwarded a proposal to this server. */
  hasServed = false;
  /** When the connection to the leader of that time was last opened again. */
  leaderReconnectedAt = -Infinity;
  onClose: (() => void) | undefined;
  readonly #host: ForwardingHost;
  readonly #requests: ChannelRequests;
  readonly #timeoutMs: number;
  readonly #channel: AnswerChannel;
  /** The callbacks of the requests that wait for a receipt, by ticket. */
  readonly #receipts = new Map<number, (position: Position, leaderTime: number) => void>();
  readonly #blockedCallers: BlockedCallers;
  /** The leader that refused a proposal as `overloaded`, until it accepts proposals again. */
  #overloadedLeader: NodeId | null = null;
  #longPolls = 0;

  /** @param blocked - the local callers that were refused as `overloaded` */
  constructor(options: ForwardingOptions, blocked: BlockedCallers, host: ForwardingHost) {
    const { transport, group, clock, callTimeoutMs, onError, log } = options;
    this.#timeoutMs = callTimeoutMs;
    this.#blockedCallers = blocked;
    this.#host = host;
    this.#channel = new AnswerChannel(withPositions(transport.channel(groupChannelName(group, 'forward'))), {
      clock,
      timeoutMs: callTimeoutMs,
      onReceipt: (ticket, position, leaderTime) => {
        const onReceipt = this.#receipts.get(ticket);
        this.#receipts.delete(ticket);
        onReceipt?.(position, leaderTime);
      },
    });
    this.#requests = new ChannelRequests(this.#channel, {
      clock,
      onError,
      log,
      maxPending: MAX_FORWARDED,
      // Set no limit on concurrent requests here, since `maxUncommittedBytes` already bounds them. A refusal at this
      // layer would bypass the duplicate filter, so one copy of a proposal could be reported as failed while another is
      // applied.
      maxServing: Number.MAX_SAFE_INTEGER,
      handler: (body, context) => this.#serve(body, context),
    });
  }

  #serve(request: unknown, context: RequestContext): Promise<unknown> {
    if (request === WAIT_FOR_CAPACITY) return this.#serveLongPoll(context);
    if (!(request instanceof PositionedBody) || !isBytes(request.body))
      throw new MalformedError('a proposal must be bytes with a term');
    const { body, term, index: ticket } = request;
    this.duplicates.accept(context, term);
    this.hasServed = true;
    let position: Position;
    const onAppended: OnAppended = (index, entryTerm) => {
      position = { term: entryTerm, index };
      this.#channel.sendAnswer(context.from, [context.run, ticket, entryTerm, index]);
    };
    const maxBytes = this.#channel.maxBytesTo(context.from) ?? this.#channel.supports.maxBytes;
    return this.#host
      .propose(body, context, onAppended)
      .then(
        (result) => new PositionedBody(packResult(result, maxBytes), position.term, position.index),
        throwForRemoteCaller,
      );
  }

  async #serveLongPoll(context: RequestContext): Promise<void> {
    if (this.#longPolls === MAX_LONG_POLLS) return;
    this.#longPolls++;
    await this.#host.drained(context).finally(() => this.#longPolls--);
  }

  /** Adds a listener for each peer that connects. */
  onPeerUp(listener: (id: NodeId) => void): void {
    this.#requests.onPeerUp.add(listener);
  }

  /** Restricts forwarding to members of the same cluster as `node`. */
  bindTo(node: object): void {
    restrictToOwnCluster(this.#requests, node);
  }

  /** Forwards a command to the leader, and resolves with the reply that the leader sends once it has applied it. */
  async propose(
    leader: NodeId,
    command: PositionedBody,
    { signal, timeoutMs = this.#timeoutMs }: RequestOptions = {},
    onReceipt?: OnReceipt,
  ): Promise<unknown> {
    const ticket = command.index;
    this.#channel.lastDrop = 'closed'; // in case the request fails before it reaches the channel
    try {
      const reply = this.#requests.request(leader, command, { signal, timeoutMs });
      const id = this.#channel.lastId;
      const endRequest = (): void => this.#channel.endRequest(leader, id);
      if (onReceipt) this.#receipts.set(ticket, (position, leaderTime) => onReceipt(position, endRequest, leaderTime));
      return await reply;
    } catch (error) {
      const isRefusal = error instanceof RequestError || error instanceof OverloadedError;
      if (isRefusal && error.code === 'overloaded' && error !== signal?.reason) void this.awaitDrained(leader);
      throw asNotLeader(error) ?? error;
    } finally {
      this.#receipts.delete(ticket);
    }
  }

  /** Directly after a call of {@link propose}: why its request was not sent, or `null` if it was. */
  get lastDrop(): DropReason | null {
    return this.#channel.lastDrop;
  }

  /** Sends an empty request that the leader answers at once, unless it is overloaded. */
  probe(leader: NodeId): Promise<unknown> {
    return this.#requests.request(leader, WAIT_FOR_CAPACITY, { timeoutMs: this.#timeoutMs });
  }

  /** Whether `leader` is known to refuse proposals as `overloaded`. */
  isOverloaded(leader: NodeId | null): boolean {
    return this.#overloadedLeader !== null && this.#overloadedLeader === leader;
  }

  /** Holds the local callers until the leader accepts proposals again. One request serves all callers. */
  async awaitDrained(leader: NodeId | null): Promise<void> {
    this.#blockedCallers.refused();
    if (leader === null || this.isOverloaded(leader)) return;
    this.#overloadedLeader = leader;
    // If the request fails, the callers are released anyway, and their retries show whether the leader has capacity.
    await this.probe(leader).catch(() => {});
    if (this.isOverloaded(leader)) this.#overloadedLeader = null;
    this.#blockedCallers.drained();
  }

  /** Stops sending and receiving forwarded proposals. */
  close(): void {
    this.onClose?.();
    void this.#requests.close();
    this.#channel.close();
  }
}

/** Converts a remote `not-leader` error to a local {@link NotLeaderError}. Returns `undefined` for other errors. */
function asNotLeader(error: unknown): QuorateError | undefined {
  if (!(error instanceof RequestError) || error.code !== 'not-leader') return undefined;
  const { leader } = (error.details ?? {}) as { leader?: unknown };
  return new NotLeaderError(isNodeId(leader) ? leader : null, { cause: error });
}
