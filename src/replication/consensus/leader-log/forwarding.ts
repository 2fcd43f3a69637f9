import { isBytes } from '../../../base/core/bytes.js';
import { isQuorateError, MalformedError, QuorateError } from '../../../base/core/errors.js';
import { isNodeId, type NodeId } from '../../../base/core/node-id.js';
import type { CallOptions } from '../../../io/requests/call-options.js';
import { openRequests, RequestError, type Requests } from '../../../io/requests/request.js';
import type { RequestContext } from '../../../io/requests/serve.js';
import { NotLeaderError } from '../../log/log-errors.js';
import type { HeldCallers } from './node/held-callers.js';
import type { ResolvedNodeOptions } from './node/options.js';

/** What {@link Forwarding} needs of its node, on behalf of other servers. */
export interface ForwardingHost {
  /** Carries a command out here, or fails if this server does not lead: it goes no further. */
  propose(command: Uint8Array, options: CallOptions): Promise<unknown>;
  /** Resolves when it makes sense to propose again here. */
  drained(options: CallOptions): Promise<void>;
}

/** Asks the leader to answer when it takes proposals again. Everything else that is asked is a command, in bytes. */
const DRAINED = null;

/** How many proposals are remembered at least. A network that repeats messages does so within that many. */
const REMEMBERED = 16_384;

/**
 * Takes proposals from servers that do not lead to the one that does, and carries those of others out. A proposal is sent
 * once and never again: whether it got there may be unknown, and only its caller knows whether it may happen twice.
 */
export class Forwarding {
  readonly #requests: Requests;
  readonly #timeoutMs: number;
  readonly #held: HeldCallers;
  /** The leader that refused for overload and has not said since that it takes proposals again. */
  #full: NodeId | null = null;
  /** The proposals of others that came here lately, and those before them. */
  #recent = new Set<string>();
  #older = new Set<string>();

  /** @param held - the callers here that met with an overload */
  constructor(options: ResolvedNodeOptions<unknown>, held: HeldCallers, host: ForwardingHost) {
    const { transport, group, clock, callTimeoutMs, onError, log } = options;
    this.#timeoutMs = callTimeoutMs;
    this.#held = held;
    this.#requests = openRequests(transport.channel(`${group}/forward`), {
      clock,
      onError,
      log,
      handler: (body, context) => {
        if (isBytes(body)) {
          this.#requireNew(context);
          return host.propose(body, context);
        }
        if (body === DRAINED) return host.drained(context).then(() => null);
        throw new MalformedError('a proposal must be bytes');
      },
    });
  }

  /** Lets the leader propose a command; resolves with its result there. */
  async propose(leader: NodeId, command: Uint8Array, options: CallOptions = {}): Promise<unknown> {
    try {
      return await this.#requests.request(leader, command, { signal: options.signal, timeoutMs: this.#timeoutMs });
    } catch (error) {
      if (isQuorateError(error, 'overloaded')) void this.#awaitDrained(leader);
      throw asNotLeader(error) ?? error;
    }
  }

  /** The channel may bring a proposal again after it was answered. @throws QuorateError `proposal-lost` */
  #requireNew({ from, run, id }: RequestContext): void {
    const key = `${from} ${run} ${id}`;
    if (this.#recent.has(key) || this.#older.has(key)) {
      throw new QuorateError('proposal-lost', 'the network delivered this proposal twice', { outcome: 'unknown' });
    }
    if (this.#recent.size === REMEMBERED) {
      this.#older = this.#recent;
      this.#recent = new Set();
    }
    this.#recent.add(key);
  }

  /** Whether a server, if it leads, is known to refuse proposals for overload. */
  isFull(leader: NodeId | null): boolean {
    return this.#full !== null && this.#full === leader;
  }

  /** Holds callers here until the leader takes proposals again: one question for all of them. */
  async #awaitDrained(leader: NodeId): Promise<void> {
    this.#held.refused();
    if (this.isFull(leader)) return;
    this.#full = leader;
    // Without an answer they find out themselves.
    await this.#requests.request(leader, DRAINED, { timeoutMs: this.#timeoutMs }).catch(() => {});
    if (this.isFull(leader)) this.#full = null;
    this.#held.drained();
  }

  /** Stops both. */
  close(): void {
    void this.#requests.close();
  }
}

/** The refusal of a server that does not lead, as it would be here. */
function asNotLeader(error: unknown): QuorateError | undefined {
  if (!(error instanceof RequestError) || error.code !== 'not-leader') return undefined;
  const { leader } = (error.details ?? {}) as { leader?: unknown };
  return new NotLeaderError(isNodeId(leader) ? leader : null, { cause: error });
}
