/**
 * The messages, journal records and node state of three-phase commit. A node tracks the transactions that it
 * coordinates (`coordinated`) separately from those in which it is a participant (`joined`).
 */
import type { NodeId } from '../../../../core/node-id.ts';
import { historyEntries, type CommitHistory } from '../commit-history.ts';
import { outcomeOf, recordOutcome } from '../outcomes.ts';
import type { CommitDecision } from '../participant.ts';
import type { Attempt } from '../two-phase/messages.ts';

/**
 * A participant's phase. `preparing`: its resource has not voted. `prepared`: it has voted yes. `pre-committed`,
 * `pre-aborted`: it has joined the commit or the abort quorum, and never joins the other.
 */
export type Phase = 'preparing' | 'prepared' | 'pre-committed' | 'pre-aborted' | CommitDecision;

/**
 * The phase that a participant reports for a transaction, in the `standing` field of a message. `unknown`: the
 * participant has forgotten the transaction, or never knew it.
 */
export type ReportedPhase = Exclude<Phase, 'preparing'> | 'unknown';

/** What the nodes of three-phase commit send each other. */
export type ThreePhaseMessage =
  | (Attempt & { readonly type: 'prepare'; readonly participants: readonly NodeId[] })
  | (Attempt & {
      readonly type: 'vote';
      readonly vote: 'yes' | 'no';
      /** Set if a `no` refuses only this attempt, because another attempt may still commit. */
      readonly outcome?: 'pending';
      /** Set if the sender of a `no` may have committed the transaction and evicted it from its history. */
      readonly forgetful?: boolean;
    })
  /** Asks the receiver to move toward this decision. */
  | (Attempt & { readonly type: 'pre'; readonly decision: CommitDecision })
  | (Attempt & { readonly type: 'decision'; readonly decision: CommitDecision })
  /** Asks for the receiver's state, and reports the sender's. */
  | (Attempt & {
      readonly type: 'poll';
      readonly participants: readonly NodeId[];
      readonly standing: ReportedPhase;
      /** Set while the sender cannot rule out a commit, so that a receiver without a record must not abort. */
      readonly unproven?: boolean;
    })
  | (Attempt & { readonly type: 'standing'; readonly standing: ReportedPhase; readonly forgetful?: boolean });

/** A journal record of a participant in three-phase commit. */
export type ThreePhaseRecord =
  | (Attempt & {
      readonly type: 'phase';
      readonly phase: Exclude<Phase, 'preparing'>;
      readonly participants: readonly NodeId[];
    })
  | { readonly type: 'forgotten'; readonly transaction: string };

/** A transaction that a node coordinates. */
export interface ThreePhaseCoordinatorEntry {
  readonly attempt: number;
  readonly participants: readonly NodeId[];
  phase: 'voting' | 'pre-committing';
  /** The participants that have voted yes or, while `pre-committing`, have pre-committed. */
  reached: readonly NodeId[];
  /** The number of retry rounds since the phase began. */
  rounds: number;
}

/** A transaction in which a node takes part. */
export interface ThreePhaseParticipantEntry {
  readonly attempt: number;
  /** The node that requested the vote. */
  readonly coordinator: NodeId;
  readonly participants: readonly NodeId[];
  phase: Phase;
  /** Whether the resource was told to commit or abort, and has not answered. */
  isEnding: boolean;
  /** The number of retry rounds since the phase began, up to a cap. */
  rounds: number;
  /** The last phase that each other participant reported. */
  standings: Record<NodeId, ReportedPhase>;
}

/** The whole state of a `ThreePhaseMachine`, as plain data. */
export interface ThreePhaseState {
  readonly id: NodeId;
  readonly coordinated: Record<string, ThreePhaseCoordinatorEntry>;
  readonly joined: Record<string, ThreePhaseParticipantEntry>;
  /** The most recent transactions that were committed here and have ended. Absent until the first one. */
  remembered?: CommitHistory<true>;
  readonly timers: { round: number };
}

/** The state of a node that has never run. */
export function initialThreePhaseState(id: NodeId): ThreePhaseState {
  return { id, coordinated: {}, joined: {}, timers: { round: -Infinity } };
}

/** Applies a journal record to a state. */
export function replayThreePhase(state: ThreePhaseState, record: ThreePhaseRecord): void {
  if (record.type === 'forgotten') forget(state, record.transaction);
  else state.joined[record.transaction] = participantEntry(record, record.phase);
}

/** Removes a transaction that has finished on all nodes, and adds it to the history if it committed. */
export function forget(state: ThreePhaseState, transaction: string): void {
  if (state.joined[transaction]?.phase === 'committed') recordOutcome(state, transaction, 'committed');
  delete state.joined[transaction];
}

/** Whether the transaction has committed and finished. */
export function wasCommitted(state: ThreePhaseState, transaction: string): boolean {
  return outcomeOf(state, transaction) === 'committed';
}

/** The outcome of an open or finished transaction, if this node knows it. */
export function threePhaseOutcome(state: ThreePhaseState, name: string): CommitDecision | undefined {
  return state.joined[name]?.phase === 'committed' ? 'committed' : outcomeOf(state, name);
}

/** The records that rebuild the durable part of a state. */
export function* recordsOfThreePhase({ id, joined, remembered }: ThreePhaseState): Generator<ThreePhaseRecord> {
  for (const [transaction] of historyEntries(remembered)) {
    yield { type: 'phase', transaction, attempt: 0, phase: 'committed', participants: [id] };
    yield { type: 'forgotten', transaction };
  }
  for (const [transaction, { attempt, participants, phase }] of Object.entries(joined)) {
    if (phase !== 'preparing') yield { type: 'phase', transaction, attempt, phase, participants };
  }
}

/** Creates a participant's entry for a transaction, in the given phase. */
export function participantEntry(
  { attempt, participants }: Pick<ThreePhaseParticipantEntry, 'attempt' | 'participants'>,
  phase: Phase,
  coordinator: NodeId = '',
): ThreePhaseParticipantEntry {
  return { attempt, coordinator, participants, phase, isEnding: false, rounds: 0, standings: {} };
}

/** Whether a participant knows how the transaction ends. */
export function isDecided(phase: Phase | ReportedPhase): phase is CommitDecision {
  return phase === 'committed' || phase === 'aborted';
}
