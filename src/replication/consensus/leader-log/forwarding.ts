import { isBytes } from '../../../base/core/bytes.js';
import { isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { openRequests, RequestError, type Requests } from '../../../io/requests/request.js';
import type { RequestContext } from '../../../io/requests/serve.js';
import { keepInCluster } from '../../log/cluster-requests.js';
import { NotLeaderError } from '../../log/log-errors.js';
import type { BlockedCallers } from './node/blocked-callers.js';
import type { ResolvedNodeOptions } from './node/options.js';

/** The node's methods that {@link Forwarding} calls on behalf of other servers. */
export interface ForwardingHost {
  /** Proposes a command on this server. Fails if this server is not the leader: a command travels at most one hop. */
  propose(command: Uint8Array, options: CallOptions): Promise<unknown>;
  /** Resolves when a proposal that this server refused as `overloaded` is worth retrying. */
  drained(options: CallOptions): Promise<void>;
}

/**
 * The body of a long-poll request that an overloaded leader answers once it accepts proposals again. The body of every
 * other request is an encoded command.
 */
const WAIT_FOR_CAPACITY = null;

/**
 * The minimum number of recent proposals tracked to detect duplicates. Duplicates are assumed to arrive within this
 * window.
 */
const DEDUP_WINDOW = 16_384;

/**
 * Forwards proposals from followers to the leader, and proposes the commands that other servers forward. A proposal is
 * never resent: the first copy may have arrived, and only the caller knows whether the command may be applied twice.
 */
export class Forwarding {
  readonly #requests: Requests;
  readonly #timeoutMs: number;
  readonly #blocked: BlockedCallers;
  /** The leader that refused a proposal as `overloaded`, until it accepts proposals again. */
  #overloadedLeader: NodeId | null = null;
  /** The keys of recently received proposals, to detect duplicates. When full, this set replaces `#older`. */
  #recent = new Set<string>();
  #older = new Set<string>();

  /** @param blocked - the local callers that were refused as `overloaded` */
  constructor(options: ResolvedNodeOptions<unknown>, blocked: BlockedCallers, host: ForwardingHost) {
    const { transport, group, clock, callTimeoutMs, onError, log } = options;
    this.#timeoutMs = callTimeoutMs;
    this.#blocked = blocked;
    this.#requests = openRequests(transport.channel(`${group}/forward`), {
      clock,
      onError,
      log,
      handler: (body, context) => {
        if (isBytes(body)) {
          this.#rejectDuplicate(context);
          return host.propose(body, context);
        }
        if (body === WAIT_FOR_CAPACITY) return host.drained(context).then(() => null);
        throw new MalformedError('a proposal must be bytes');
      },
    });
  }

  /** Restricts forwarding to members of the same cluster as `node`. */
  bindTo(node: object): void {
    keepInCluster(this.#requests, node);
  }

  /** Forwards a command to the leader, and resolves with the result from the leader's state machine. */
  async propose(leader: NodeId, command: Uint8Array, options: CallOptions = {}): Promise<unknown> {
    try {
      return await this.#requests.request(leader, command, { signal: options.signal, timeoutMs: this.#timeoutMs });
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) void this.#awaitDrained(leader);
      throw asNotLeader(error) ?? error;
    }
  }

  /**
   * Refuses a duplicate: the channel may deliver a proposal again after it was answered.
   *
   * @throws QuorateError `proposal-lost`
   */
  #rejectDuplicate({ from, run: incarnation, id }: RequestContext): void {
    const key = `${from} ${incarnation} ${id}`;
    if (this.#recent.has(key) || this.#older.has(key)) {
      throw new QuorateError('proposal-lost', 'the network delivered this proposal twice', { outcome: 'unknown' });
    }
    if (this.#recent.size === DEDUP_WINDOW) {
      this.#older = this.#recent;
      this.#recent = new Set();
    }
    this.#recent.add(key);
  }

  /** Whether `leader` is known to refuse proposals as `overloaded`. */
  isOverloaded(leader: NodeId | null): boolean {
    return this.#overloadedLeader !== null && this.#overloadedLeader === leader;
  }

  /** Holds the local callers until the leader accepts proposals again. One request serves all callers. */
  async #awaitDrained(leader: NodeId): Promise<void> {
    this.#blocked.refused();
    if (this.isOverloaded(leader)) return;
    this.#overloadedLeader = leader;
    // If the request fails, the callers are released anyway, and their retries show whether the leader has capacity.
    await this.#requests.request(leader, WAIT_FOR_CAPACITY, { timeoutMs: this.#timeoutMs }).catch(() => {});
    if (this.isOverloaded(leader)) this.#overloadedLeader = null;
    this.#blocked.drained();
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
