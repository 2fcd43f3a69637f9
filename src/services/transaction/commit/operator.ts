import type { Clock } from '../../../core/clock.ts';
import { isQuorateError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import type { Channel, Transport } from '../../../core/transport.ts';
import { retryTemporary } from '../../../core/waiting/index.ts';
import { groupChannelName } from '../../../host/driver/group.ts';
import { ChannelRequests, type Requests } from '../../../host/requests/request.ts';
import { checkTransaction, decision as parseDecision } from './names.ts';
import type { ResolvedCommitNodeOptions } from './node-options.ts';
import type { CommitNode, CommitNodeStatus } from './node.ts';
import type { KnownOutcome } from './outcome-search.ts';
import type { CommitDecision } from './participant.ts';
import type { WaitingTransaction } from './protocol.ts';
import type { Settlement } from './settlements.ts';

/** The status of a `CommitNode`, as a remote operator sees it. */
export interface CommitNodeReport extends Pick<CommitNodeStatus, 'inDoubt' | 'stuck'> {
  readonly waiting: readonly WaitingTransaction[];
  readonly settlements: readonly Settlement[];
}

/** Options of a {@link CommitOperator}. */
export interface CommitOperatorOptions {
  /**
   * The option `group` of the nodes.
   *
   * @defaultValue `'two-phase-commit'`, the default group of nodes that use two-phase commit
   */
  readonly group?: string;
  /** How long a node has to connect and to answer, in milliseconds. @defaultValue 5000 */
  readonly timeoutMs?: number;
  /** The clock for timeouts. @defaultValue `systemClock` */
  readonly clock?: Clock;
}

/** The maximum entries sent per list, so that a report fits in one message. */
export const MAX_SHOWN = 500;

/** The backoff between requests to a node that is not connected yet. */
const BACK_OFF = { backoffMs: 50, maxBackoffMs: 200 };

const channelOf = (transport: Transport, group: string): Channel =>
  transport.channel(groupChannelName(group, 'operator'));

/**
 * Serves the report and settle requests of a {@link CommitOperator}, and those of {@link askForOutcome}. Any peer that
 * may take part in the protocol may send them.
 */
export function serveOperators(
  node: CommitNode,
  options: ResolvedCommitNodeOptions,
  knownOutcome: (transaction: string) => Promise<KnownOutcome>,
): Requests {
  const handler = async (body: unknown): Promise<unknown> => {
    const { type, transaction, decision, reason } = Object(body) as Readonly<Record<string, unknown>>;
    if (type === 'outcome') return knownOutcome(checkTransaction(transaction));
    if (type === 'settle') {
      await node.settle(transaction as string, decision as CommitDecision, reason as string);
      return null;
    }
    const { inDoubt, stuck, waiting = [] } = node.status();
    const all = { inDoubt, stuck, waiting, settlements: node.settlements().toReversed() };
    return Object.fromEntries(Object.entries(all).map(([name, list]) => [name, list.slice(0, MAX_SHOWN)]));
  };
  return new ChannelRequests(channelOf(options.transport, options.group), {
    ...pickOptions(options, 'clock onError log'),
    handler,
  });
}

/** Asks another node how a transaction ended. */
export async function askForOutcome(
  requests: Requests,
  node: NodeId,
  transaction: string,
  signal: AbortSignal,
): Promise<KnownOutcome> {
  const reply = await requests.request(node, { type: 'outcome', transaction }, { signal });
  return reply === 'pending' ? reply : (parseDecision(reply) ?? 'unknown');
}

/** Inspects and settles the transactions of `CommitNode`s from another process, over a transport that reaches them. */
export class CommitOperator implements AsyncDisposable {
  readonly #requests: Requests;
  readonly #clock: Clock;
  readonly #timeoutMs: number;

  /** @throws InvalidOptionError */
  constructor(transport: Transport, options: CommitOperatorOptions = {}) {
    const { group = 'two-phase-commit', timeoutMs = 5000, clock = systemClock } = options;
    checkOptionKeys('CommitOperator', options, 'group timeoutMs clock');
    this.#requests = new ChannelRequests(channelOf(transport, group), { timeoutMs, clock });
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Returns a node's waiting transactions, and its manual settlements with the newest first. Each list has at most 500
   * items.
   *
   * @throws the same errors as {@link Requests.request}
   */
  async report(node: NodeId): Promise<CommitNodeReport> {
    return (await this.#request(node, { type: 'report' })) as CommitNodeReport;
  }

  /**
   * Tells a node to commit or abort its part of a transaction: see {@link CommitNode.settle}.
   *
   * @throws the same errors as `CommitNode.settle` and {@link Requests.request}
   */
  async settle(node: NodeId, transaction: string, decision: CommitDecision, reason: string): Promise<void> {
    await this.#request(node, { type: 'settle', transaction, decision, reason });
  }

  #request(node: NodeId, body: object): Promise<unknown> {
    const clock = this.#clock;
    const deadline = clock.now() + this.#timeoutMs;
    const mayRetry = (error: unknown): boolean => isQuorateError(error, 'unreachable') && clock.now() < deadline;
    return retryTemporary({ ...BACK_OFF, clock }, () => this.#requests.request(node, body), mayRetry);
  }

  /** Releases the channel. The transport stays open. */
  close(): Promise<void> {
    return this.#requests.close();
  }

  /** Closes the operator, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
