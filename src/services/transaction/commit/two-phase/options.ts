import type { NodeId } from '../../../../core/node-id.ts';
import { resolveRoundOptions, type RoundOptions } from '../looping-machine.ts';
import { checkNodeIds } from '../names.ts';
import type { DecisionLog } from '../protocol.ts';

/** Options of two-phase commit. */
export interface TwoPhaseOptions {
  /**
   * How long a coordinator waits for votes before it aborts, in milliseconds.
   *
   * @defaultValue 5000, which gives a busy database time to prepare
   */
  readonly prepareTimeoutMs?: number;
  /**
   * How long to wait for an answer before resending, in milliseconds. A participant also waits this long before it asks
   * for the decision.
   * @defaultValue 500
   */
  readonly retryMs?: number;
  /**
   * The maximum number of transactions that a node may coordinate at once. The same limit applies to transactions in
   * which it is a participant. At the limit, a coordinator refuses new transactions, and a participant votes no.
   * @defaultValue 10000
   */
  readonly maxTransactions?: number;
  /**
   * Where this node records its decisions, so that another node with the same log can take over. Each decision then
   * costs one extra round trip.
   *
   * @defaultValue none: decisions are kept in this node's journal, so participants wait while this node is down
   */
  readonly decisions?: DecisionLog;
  /**
   * All nodes that have a decision log. A participant asks them when its coordinator does not answer.
   * @defaultValue none
   */
  readonly coordinators?: readonly NodeId[];
}

/** {@link TwoPhaseOptions}, validated and with defaults. */
export interface ResolvedTwoPhaseOptions extends RoundOptions {
  readonly decisions: DecisionLog | null;
  readonly coordinators: readonly NodeId[];
}

/**
 * Checks options and fills in the defaults.
 *
 * @throws InvalidOptionError naming the option, the value and what is allowed
 */
export function resolveTwoPhaseOptions(options: TwoPhaseOptions): ResolvedTwoPhaseOptions {
  const rounds = resolveRoundOptions(options);
  const { decisions = null } = options;
  return { ...rounds, decisions, coordinators: checkNodeIds('coordinators', options.coordinators ?? []) };
}
