import { isBytes } from '../../../base/core/bytes.js';
import { isQuorateError, MalformedError, type QuorateError } from '../../../base/core/errors.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { Channel } from '../../../base/core/transport.js';
import { groupChannelName } from '../../../io/driver/group.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { openRequests, RequestError, type Requests } from '../../../io/requests/request.js';
import type { RequestContext } from '../../../io/requests/serve.js';
import { restrictToOwnCluster } from '../../log/cluster-requests.js';
import { NotLeaderError } from '../../log/log-errors.js';
import type { OnAppended } from '../../log/proposals.js';
import type { Position } from '../joining.js';
import { DuplicateFilter } from './duplicate-filter.js';
import { packResult } from './forwarded-result.js';
import { PositionedBody, withPositions } from './forwarding-channel.js';
import type { BlockedCallers } from './node/blocked-callers.js';
import type { ResolvedNodeOptions } from './node/options.js';

/** The node's methods that {@link Forwarding} calls on behalf of other servers. */
export interface ForwardingHost {
  /** Proposes a command on this server. Fails if this server is not the leader: a command travels at most one hop. */
  propose(command: Uint8Array, options: CallOptions, onAppended?: OnAppended): Promise<unknown>;
  /** Resolves when a proposal that this server refused as `overloaded` is worth retrying. */
  drained(options: CallOptions): Promise<void>;
}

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
 * never resent: the first copy may have arrived, and only the caller knows whether the command may be applied twice.
 */
export class Forwarding {
  readonly duplicates = new DuplicateFilter();
  readonly #host: ForwardingHost;
  readonly #requests: Requests;
  readonly #timeoutMs: number;
  readonly #channel: Channel;
  readonly #blockedCallers: BlockedCallers;
  /** The leader that refused a proposal as `overloaded`, until it accepts proposals again. */
  #overloadedLeader: NodeId | null = null;
  #longPolls = 0;

  /** @param blocked - the local callers that were refused as `overloaded` */
  constructor(options: ResolvedNodeOptions<unknown>, blocked: BlockedCallers, host: ForwardingHost) {
    const { transport, group, clock, callTimeoutMs, onError, log } = options;
    this.#timeoutMs = callTimeoutMs;
    this.#blockedCallers = blocked;
    this.#host = host;
    this.#channel = withPositions(transport.channel(groupChannelName(group, 'forward')));
    this.#requests = openRequests(this.#channel, {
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
    const { body, term } = request instanceof PositionedBody ? request : { body: request, term: undefined };
    if (!isBytes(body)) throw new MalformedError('a proposal must be bytes');
    this.duplicates.accept(context, term);
    // A follower with an older library version sends no term, and expects the command's result instead of its position.
    if (term === undefined) return this.#host.propose(body, context);
    let position: Position;
    const onAppended: OnAppended = (index, entryTerm) => (position = { term: entryTerm, index });
    const maxBytes = this.#channel.maxBytesTo?.(context.from) ?? this.#channel.supports.maxBytes;
    return this.#host
      .propose(body, context, onAppended)
      .then((result) => new PositionedBody(packResult(result, maxBytes), position.term, position.index));
  }

  async #serveLongPoll(context: RequestContext): Promise<void> {
    if (this.#longPolls === MAX_LONG_POLLS) return;
    this.#longPolls++;
    await this.#host.drained(context).finally(() => this.#longPolls--);
  }

  /** Restricts forwarding to members of the same cluster as `node`. */
  bindTo(node: object): void {
    restrictToOwnCluster(this.#requests, node);
  }

  /** Forwards a command to the leader, and resolves with the reply that the leader sends once it has applied it. */
  async propose(leader: NodeId, command: PositionedBody | Uint8Array, options: CallOptions = {}): Promise<unknown> {
    try {
      return await this.#requests.request(leader, command, { signal: options.signal, timeoutMs: this.#timeoutMs });
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) void this.awaitDrained(leader);
      throw asNotLeader(error) ?? error;
    }
  }

  /** Whether `leader` is known to refuse proposals as `overloaded`. */
  isOverloaded(leader: NodeId | null): boolean {
    return this.#overloadedLeader !== null && this.#overloadedLeader === leader;
  }

  /** Holds the local callers until the leader accepts proposals again. One request serves all callers. */
  async awaitDrained(leader: NodeId): Promise<void> {
    this.#blockedCallers.refused();
    if (this.isOverloaded(leader)) return;
    this.#overloadedLeader = leader;
    // If the request fails, the callers are released anyway, and their retries show whether the leader has capacity.
    await this.#requests.request(leader, WAIT_FOR_CAPACITY, { timeoutMs: this.#timeoutMs }).catch(() => {});
    if (this.isOverloaded(leader)) this.#overloadedLeader = null;
    this.#blockedCallers.drained();
  }

  /** Stops sending and receiving forwarded proposals. */
  close(): void {
    void this.#requests.close();
  }
}

/** Converts a remote `not-leader` error to a local {@link NotLeaderError}. Returns `undefined` for other errors. */
function asNotLeader(error: unknown): QuorateError | undefined {
  if (!(error instanceof RequestError) || error.code !== 'not-leader') return undefined;
  const { leader } = (error.details ?? {}) as { leader?: unknown };
  return new NotLeaderError(isNodeId(leader) ? leader : null, { cause: error });
}
