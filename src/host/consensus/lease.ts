import type { ReadContext } from './reading.ts';

/*
 * Lease reads (Ongaro's thesis, section 6.4.1). After hearing from a leader, a member gives no other server a vote or a
 * promise for an election timeout. So if a quorum has answered a heartbeat round that was sent less than an election
 * timeout ago, no other server leads, and the leader's commit index is the latest. This assumes that clocks run at the
 * same rate, within `maxClockDrift`. The lease starts when the round is sent, because the leader cannot know when a
 * message arrived.
 */

/** The most unanswered heartbeat rounds that a leader tracks. Further rounds do not extend the lease. */
const MAX_TRACKED_ROUNDS = 64;

/** Records when a heartbeat round is sent. Once a quorum has answered, the lease counts from that time. */
export function trackRound({ state, options, now }: ReadContext): void {
  if (!options.leaseReads || state.rounds.length >= MAX_TRACKED_ROUNDS) return;
  state.rounds.push({ round: state.round, at: now });
}

/** Extends the lease after a quorum has answered the rounds up to `confirmed`. */
export function extendLease({ state, options }: ReadContext, confirmed: number): void {
  while (state.rounds.length > 0 && state.rounds[0]!.round <= confirmed) {
    state.leaseUntil = state.rounds.shift()!.at + options.electionTimeoutMs / (1 + options.maxClockDrift);
  }
}

/** Whether the lease is still valid, so that no other server can lead. */
export function leaseHolds({ state, now }: ReadContext): boolean {
  return now < state.leaseUntil;
}

/**
 * Called at startup. A read lease that this node granted before a restart may still be valid, so the node withholds its
 * vote for an election timeout, as if it had just heard from a leader.
 */
export function honourOldLease({ state, options, now }: ReadContext): void {
  if (options.leaseReads) state.leaderContact = now;
}
