import type { Reading } from './reading.js';

/*
 * Lease reads (Ongaro's thesis, section 6.4.1). Who heard from a leader helps nobody else into office for an election timeout: it
 * gives no vote, and promises nothing. So while a quorum has answered a round of heartbeats that was sent less than that ago,
 * nobody else leads, and what the leader holds to be committed is the latest, if clocks run at the same rate. It counts from
 * sending, since nobody knows when a message arrived.
 */

/** Enough for the rounds of many heartbeats; what is not noted gives no lease. */
const MAX_NOTED_ROUNDS = 64;

/** A round is sent: when it is answered, the lease counts from now. */
export function noteRound({ state, options, now }: Reading): void {
  if (!options.leaseReads || state.rounds.length >= MAX_NOTED_ROUNDS) return;
  state.rounds.push({ round: state.round, at: now });
}

/** A quorum has answered the rounds up to `confirmed`. */
export function extendLease({ state, options }: Reading, confirmed: number): void {
  while (state.rounds.length > 0 && state.rounds[0]!.round <= confirmed) {
    state.leaseUntil = state.rounds.shift()!.at + options.electionTimeoutMs / (1 + options.maxClockDrift);
  }
}

/** Whether nobody else can lead. */
export function leaseHolds({ state, now }: Reading): boolean {
  return now < state.leaseUntil;
}

/**
 * A node that starts does not know to whom it granted a lease before: it behaves as if it had heard from a leader just now.
 */
export function honourOldLease({ state, options, now }: Reading): void {
  if (options.leaseReads) state.leaderContact = now;
}
