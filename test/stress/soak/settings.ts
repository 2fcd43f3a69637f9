import type { WorkloadContext } from './workloads.ts';

/** Ignores background errors, which are expected under faults. */
export const QUIET = { onError: () => {} };

/** Shorter than some faults, so that calls end with an unknown outcome, and sessions are lost. */
export const CALL_TIMEOUT_MS = 2000;
export const TTL_MS = 2000;

/** Frequent snapshots and a short log, so that returning members need a snapshot. */
export const TUNING = {
  electionTimeoutMs: 500,
  snapshotEveryEntries: 500,
  trailingEntries: 50,
  maxTrailingEntries: 200,
};

/** The replicated log must not store addresses: each process uses the addresses of its own relays. */
export const withoutAddresses = ({ members }: WorkloadContext): Record<string, null> =>
  Object.fromEntries(Object.keys(members).map((id) => [id, null]));
