import type { NodeId } from '../../../../base/core/node-id.js';
import { nothingRemembered, recall, recallAll, remember, type Remembered } from '../remembered.js';
import { identityRecord, isMarked, USED_LOG } from './identity.js';
import type { Attempt, TwoPhaseRecord } from './messages.js';

/** A transaction that a node coordinates. */
export interface Coordinated {
  readonly attempt: number;
  readonly participants: readonly NodeId[];
  /** `recording`: the decision log has been asked. */
  phase: 'voting' | 'recording' | 'committing';
  /** Who owes an answer: a vote, then an acknowledgement. */
  waiting: readonly NodeId[];
  /** Who has voted yes. */
  prepared: readonly NodeId[];
  /** How often the timer has come since the phase began; after a commit at most once. */
  rounds: number;
}

/** A transaction in which a node takes part. */
export interface Joined {
  readonly attempt: number;
  readonly coordinator: NodeId;
  readonly participants: readonly NodeId[];
  /**
   * `preparing`: its resource has not voted. `prepared`: it has, and waits for the decision. `committed`: kept for others that are in
   * doubt, until all have committed. `aborted`: gone once the resource has aborted. `refused`: it will never vote yes, and others
   * may have aborted because of that.
   */
  phase: 'preparing' | 'prepared' | 'committed' | 'aborted' | 'refused';
  /** Whether the resource was told to commit or abort, and has not answered. */
  isEnding: boolean;
  /** How often the timer has come since the phase began, at most so often as a coordinator waits for votes. */
  rounds: number;
}

/** The whole state of a `TwoPhaseMachine`, as plain data. */
export interface TwoPhaseState {
  readonly id: NodeId;
  /** The transactions that this node coordinates, by name. */
  readonly coordinated: Record<string, Coordinated>;
  /** The transactions in which this node takes part, by name. */
  readonly joined: Record<string, Joined>;
  /** The attempt numbers of the most recent transactions that were committed and have ended. */
  remembered: Remembered<number>;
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
  const remembered = nothingRemembered<number>();
  return { id, coordinated: {}, joined: {}, remembered, votesReadOnly: false, timers: { round: -Infinity } };
}

/** Folds a record of the journal into a state. */
export function replayTwoPhase(state: TwoPhaseState, record: TwoPhaseRecord): void {
  const { coordinated, joined } = state;
  switch (record.type) {
    case 'decided':
      coordinated[record.transaction] = committing(record.attempt, record.participants);
      return;
    case 'ended':
      return end(state, record);
    case 'prepared':
      joined[record.transaction] = joining(record, 'prepared', record.participants);
      return;
    case 'committed':
      joined[record.transaction] = joining(record, 'committed', record.isAlone ? [state.id] : []);
      return;
    case 'refused':
      joined[record.transaction] = joining(record, 'refused');
      return;
    case 'forgotten':
      if (record.journal !== undefined) state.journal = record.journal;
      if (record.usedLog === true) state.usedLog = true;
      for (const transaction of record.transactions) delete joined[transaction];
      return;
    case 'read-only':
      state.votesReadOnly = true;
  }
}

/** The records that lead to a state, as far as it must be durable. */
export function* recordsOfTwoPhase(state: TwoPhaseState): Generator<TwoPhaseRecord> {
  const { coordinated, joined, remembered, votesReadOnly, journal } = state;
  if (journal !== undefined) yield identityRecord(journal);
  if (state.usedLog === true) yield USED_LOG;
  if (votesReadOnly) yield { type: 'read-only' };
  for (const [transaction, attempt] of recallAll(remembered)) {
    yield { type: 'ended', transaction, attempt };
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

/** Whether a decision log may have committed an attempt, even if this node no longer has the options for that log. */
export function mayBeInLog(state: TwoPhaseState, attempt: number): boolean {
  return state.usedLog === true && !isMarked(attempt);
}

/** A coordinator has decided to commit. */
export function committing(attempt: number, prepared: readonly NodeId[]): Coordinated {
  return { attempt, participants: prepared, phase: 'committing', waiting: prepared, prepared, rounds: 0 };
}

/** A participant comes to a phase. */
export function joining(
  { attempt, coordinator }: Pick<Joined, 'attempt' | 'coordinator'>,
  phase: Joined['phase'],
  participants: readonly NodeId[] = [],
): Joined {
  return { attempt, coordinator, participants, phase, isEnding: false, rounds: 0 };
}

/** A transaction is over everywhere: its coordinator remembers only that it was committed. */
export function end(state: TwoPhaseState, { transaction, attempt }: Attempt): void {
  delete state.coordinated[transaction];
  remember(state.remembered, transaction, attempt);
}

/** The attempt in which a transaction was committed that is over, as far as its coordinator remembers it. */
export function committedBefore({ remembered }: TwoPhaseState, transaction: string): number | undefined {
  return recall(remembered, transaction);
}
