import type { Bench } from './workloads.js';

/** Errors in the background are the rule here. */
export const QUIET = { onError: () => {} };

/** Shorter than some faults, so that calls end with an unknown outcome, and sessions are lost. */
export const CALL_TIMEOUT_MS = 2000;
export const TTL_MS = 2000;

/** Snapshots are made often, and members that were away need them. */
export const TUNING = {
  electionTimeoutMs: 500,
  snapshotEveryEntries: 500,
  trailingEntries: 50,
  maxTrailingEntries: 200,
};

/** The log gets no addresses: each process has its own, which lead to its relays. */
export const withoutAddresses = ({ members }: Bench): Record<string, null> =>
  Object.fromEntries(Object.keys(members).map((id) => [id, null]));
