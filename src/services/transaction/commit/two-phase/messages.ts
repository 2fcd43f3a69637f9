import type { NodeId } from '../../../../core/node-id.ts';
import type { CommitDecision, HeuristicOutcome, Vote } from '../participant.ts';

/**
 * One attempt to commit a transaction. A coordinator that was restarted may be asked for the same transaction again.
 */
export interface Attempt {
  readonly transaction: string;
  /** Distinguishes this attempt from other attempts at the same transaction. */
  readonly attempt: number;
}

/** What the nodes of two-phase commit send each other. */
export type TwoPhaseMessage =
  /** The coordinator wants a vote. A sole participant that would vote yes commits at once, and answers `committed`. */
  | (Attempt & { readonly type: 'prepare'; readonly participants: readonly NodeId[] })
  | (Attempt & {
      readonly type: 'vote';
      readonly vote: Vote;
      /**
       * Set if only this attempt is declined. `committed`: another attempt has committed. `pending`: another attempt may
       * still commit. `unknown`: the sender may have voted read-only in another attempt, or is `forgetful`.
       */
      readonly outcome?: 'committed' | 'pending' | 'unknown';
      /** Set if the sender may have committed the transaction and evicted it from its history. */
      readonly forgetful?: boolean;
    })
  | (Attempt & { readonly type: 'decision'; readonly decision: CommitDecision })
  /** The only participant has committed. */
  | (Attempt & { readonly type: 'committed' })
  /** A participant acknowledges a commit, or reports that it did not follow the decision (a heuristic outcome). */
  | (Attempt & {
      readonly type: 'ack';
      readonly decision: CommitDecision;
      readonly heuristic: HeuristicOutcome | null;
    })
  /** A participant in doubt asks the coordinator and the other participants. */
  | (Attempt & { readonly type: 'ask'; readonly coordinator: NodeId })
  /** A participant asks the coordinator which transactions have ended everywhere, so that it can forget them. */
  | { readonly type: 'settle'; readonly transactions: readonly string[] }
  /** The coordinator confirms that these transactions have ended on all participants, or that it has lost their decisions. */
  | { readonly type: 'settled'; readonly transactions: readonly string[] };

/** A journal record of a node in two-phase commit. */
export type TwoPhaseRecord =
  /** The coordinator decided to commit. These participants must be notified. */
  | (Attempt & { readonly type: 'decided'; readonly participants: readonly NodeId[] })
  /** The coordinator has learned that all participants have committed. */
  | (Attempt & { readonly type: 'ended' })
  /** A participant can commit, and waits for the decision. */
  | (Attempt & { readonly type: 'prepared'; readonly coordinator: NodeId; readonly participants: readonly NodeId[] })
  /** A participant commits. A sole participant must report the commit to its coordinator. */
  | (Attempt & { readonly type: 'committed'; readonly coordinator: NodeId; readonly isAlone: boolean })
  /** A participant that has not voted promises never to vote yes, so other participants may abort. */
  | (Attempt & { readonly type: 'refused'; readonly coordinator: NodeId })
  /** A participant forgets these transactions: they were aborted, or have ended everywhere. */
  | {
      readonly type: 'forgotten';
      readonly transactions: readonly string[];
      /** If set, the record only stores the identity of this journal. */
      readonly journal?: number;
      /** If set, the record only stores that this node has relied on a decision log. */
      readonly usedLog?: boolean;
      /** In a checkpoint: the outcome of these transactions. */
      readonly outcome?: CommitDecision;
    }
  /** This participant may have voted read-only. Such votes leave no other record. */
  | { readonly type: 'read-only' };
