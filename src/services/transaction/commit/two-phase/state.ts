/** The state of a two-phase commit node, and its conversion to and from journal records. */
import type { NodeId } from '../../../../core/node-id.ts';
import { emptyHistory, findInHistory, historyEntries, addToHistory, type CommitHistory } from '../commit-history.ts';
import { outcomeOf, recordWitnessed } from '../outcomes.ts';
import type { CommitDecision } from '../participant.ts';
import { identityRecord, hasJournalId, USED_LOG_RECORD } from './identity.ts';
import type { Attempt, TwoPhaseRecord } from './messages.ts';

/** A transaction that a node coordinates. */
export interface TwoPhaseCoordinatorEntry {
  readonly attempt: number;
  readonly participants: readonly NodeId[];
  /** `recording` means that the node is waiting for the decision log. */
  phase: 'voting' | 'recording' | 'committing';
  /** The participants whose vote or, while `committing`, whose acknowledgement is outstanding. */
  waiting: readonly NodeId[];
  /** The participants that have voted yes. */
  prepared: readonly NodeId[];
  /** Whether this attempt can no longer commit. */
  isRefused?: boolean;
  /** Whether this attempt timed out without ruling out that another attempt commits. */
  isInconclusive?: boolean;
  /** Whether a participant that refused may have forgotten a commit, and no other vote rules that out. */
  isUnproven?: boolean;
  /** Retry rounds since the phase began. Capped at 1 after the commit decision. */
  rounds: number;
}

/** A transaction in which a node takes part. */
export interface TwoPhaseParticipantEntry {
  readonly attempt: number;
  readonly coordinator: NodeId;
  readonly participants: readonly NodeId[];
  /**
   * - `preparing`: the local resource has not voted.
   * - `prepared`: the resource has voted yes, and waits for the decision.
   * - `committed`: the entry is kept to answer in-doubt peers, until all participants have committed.
   * - `aborted`: the entry is removed once the resource has aborted.
   * - `refused`: this node has promised never to vote yes, so other participants may have aborted.
   */
  phase: 'preparing' | 'prepared' | 'committed' | 'aborted' | 'refused';
  /** Whether the resource was told to commit or abort, and has not answered. */
  isEnding: boolean;
  /** Retry rounds since the phase began, capped at the coordinator's vote timeout. */
  rounds: number;
}

/** The whole state of a `TwoPhaseMachine`, as plain data. */
export interface TwoPhaseState {
  readonly id: NodeId;
  /** The transactions that this node coordinates, by name. */
  readonly coordinated: Record<string, TwoPhaseCoordinatorEntry>;
  /** The transactions in which this node takes part, by name. */
  readonly joined: Record<string, TwoPhaseParticipantEntry>;
  /** The attempt numbers of the most recent transactions that were committed and have ended. */
  remembered: CommitHistory<number>;
  /** @internal The most recent commits that other nodes coordinated. */
  witnessed?: CommitHistory<CommitDecision>;
  /** Whether the local participant has ever voted read-only. */
  votesReadOnly: boolean;
  /** The identity of this node's journal. */
  journal?: number;
  /** Whether this node has ever run with `decisions` or `coordinators`. */
  usedLog?: boolean;
  readonly timers: { round: number };
}

/** The state of a node that has never run. */
export function initialTwoPhaseState(id: NodeId): TwoPhaseState {
  const remembered = emptyHistory<number>();
  return { id, coordinated: {}, joined: {}, remembered, votesReadOnly: false, timers: { round: -Infinity } };
}

/** Applies a journal record to a state. */
export function replayTwoPhase(state: TwoPhaseState, record: TwoPhaseRecord): void {
  const { coordinated, joined } = state;
  switch (record.type) {
    case 'decided':
      coordinated[record.transaction] = committingEntry(record.attempt, record.participants);
      return;
    case 'ended':
      return finishCommit(state, record);
    case 'prepared':
      joined[record.transaction] = participantEntry(record, 'prepared', record.participants);
      return;
    case 'committed':
      joined[record.transaction] = participantEntry(record, 'committed', record.isAlone ? [state.id] : []);
      return;
    case 'refused':
      joined[record.transaction] = participantEntry(record, 'refused');
      return;
    case 'forgotten':
      if (record.journal !== undefined) state.journal = record.journal;
      if (record.usedLog === true) state.usedLog = true;
      for (const transaction of record.transactions) {
        if ((record.outcome ?? joined[transaction]?.phase) === 'committed')
          recordWitnessed(state, transaction, 'committed');
        delete joined[transaction];
      }
      return;
    case 'read-only':
      state.votesReadOnly = true;
  }
}

/** The records that rebuild the durable part of a state. */
export function* recordsOfTwoPhase(state: TwoPhaseState): Generator<TwoPhaseRecord> {
  const { coordinated, joined, remembered, votesReadOnly, journal } = state;
  if (journal !== undefined) yield identityRecord(journal);
  if (state.usedLog === true) yield USED_LOG_RECORD;
  if (votesReadOnly) yield { type: 'read-only' };
  for (const [transaction, attempt] of historyEntries(remembered)) {
    yield { type: 'ended', transaction, attempt };
  }
  for (const [transaction, outcome] of historyEntries(state.witnessed)) {
    yield { type: 'forgotten', transactions: [transaction], outcome };
  }
  for (const [transaction, { phase, attempt, prepared }] of Object.entries(coordinated)) {
    if (phase === 'committing') yield { type: 'decided', transaction, attempt, participants: prepared };
  }
  for (const [transaction, { phase, attempt, coordinator, participants }] of Object.entries(joined)) {
    if (phase === 'prepared') yield { type: 'prepared', transaction, attempt, coordinator, participants };
    else if (phase === 'refused') yield { type: 'refused', transaction, attempt, coordinator };
    else if (phase === 'committed') {
      yield { type: 'committed', transaction, attempt, coordinator, isAlone: participants.length === 1 };
    }
  }
}

/** The outcome of an open or finished transaction, if either role of this node knows it. */
export function twoPhaseOutcome(state: TwoPhaseState, name: string): CommitDecision | undefined {
  const isCommitting = state.coordinated[name]?.phase === 'committing' || state.joined[name]?.phase === 'committed';
  return isCommitting ? 'committed' : outcomeOf(state, name);
}

/** Whether a decision log may have committed an attempt, even if this node no longer has the options for that log. */
export function mayBeInLog(state: TwoPhaseState, attempt: number): boolean {
  return state.usedLog === true && !hasJournalId(attempt);
}

/** Creates a coordinator's entry for a transaction that it has decided to commit. */
export function committingEntry(attempt: number, prepared: readonly NodeId[]): TwoPhaseCoordinatorEntry {
  return { attempt, participants: prepared, phase: 'committing', waiting: prepared, prepared, rounds: 0 };
}

/** Creates a participant's entry for a transaction, in the given phase. */
export function participantEntry(
  { attempt, coordinator }: Pick<TwoPhaseParticipantEntry, 'attempt' | 'coordinator'>,
  phase: TwoPhaseParticipantEntry['phase'],
  participants: readonly NodeId[] = [],
): TwoPhaseParticipantEntry {
  return { attempt, coordinator, participants, phase, isEnding: false, rounds: 0 };
}

/** Moves a transaction that all participants have committed to the coordinator's history. */
export function finishCommit(state: TwoPhaseState, { transaction, attempt }: Attempt): void {
  delete state.coordinated[transaction];
  addToHistory(state.remembered, transaction, attempt);
}

/** The attempt in which a finished transaction committed, if it is still in the coordinator's history. */
export function committedAttempt({ remembered }: TwoPhaseState, transaction: string): number | undefined {
  return findInHistory(remembered, transaction);
}
