import type { TwoPhaseRecord } from './messages.ts';

/*
 * A coordinator presumes that an unknown transaction was aborted, which may be wrong if it has lost its journal. To
 * detect that, it embeds its journal's random id in each attempt number, in the 21 bits above the 32 random bits.
 * Participants of every version store the attempt number, and send it back when they ask for the decision.
 * Stored format: attempts begun by version 0.2.0 carry no journal id.
 */

const ATTEMPT_RANGE = 2 ** 32;
const JOURNAL_ID_COUNT = 2 ** 21 - 1;

/**
 * Creates the record that stores a journal's id. Stored format: it is a `forgotten` record without transactions.
 */
export function identityRecord(journalId: number): TwoPhaseRecord {
  return { type: 'forgotten', transactions: [], journal: journalId };
}

/** The record that says that a node has relied on a decision log. Stored format: as {@link identityRecord}. */
export const USED_LOG_RECORD: TwoPhaseRecord = { type: 'forgotten', transactions: [], usedLog: true };

/** Embeds the journal's id, if there is one, in the high bits of an attempt number. */
export function embedJournalId(attempt: number, journalId: number | undefined): number {
  return journalId === undefined
    ? attempt
    : (1 + (journalId % JOURNAL_ID_COUNT)) * ATTEMPT_RANGE + (attempt % ATTEMPT_RANGE);
}

/**
 * Whether an attempt number embeds a journal id. If so, the decision is stored in that coordinator's journal, and no
 * other node may make it.
 */
export function hasJournalId(attempt: number): boolean {
  return attempt >= ATTEMPT_RANGE;
}

/** Whether an attempt number embeds the id of a journal other than `journalId`. */
export function isOfAnotherJournal(attempt: number, journalId: number | undefined): boolean {
  return hasJournalId(attempt) && (journalId === undefined || attempt !== embedJournalId(attempt, journalId));
}
