import { output, type Server } from './context.ts';
import { entryBytes, type Entry } from './entry.ts';
import { entryAt, evict, evictIfOverLimit } from './log.ts';
import type { LeaderLogState } from './state.ts';

/*
 * The backlog is the size of the leader's own entries that are not settled. An entry is settled once it is committed,
 * durable on the leader's disk, and applied. One limit covers all three, because the followers can commit entries while
 * the leader's disk or state machine lags far behind.
 */

/** A new leader starts with an empty backlog: entries of older terms do not count. */
export function resetBacklog(state: LeaderLogState): void {
  state.backlogBytes = 0;
  state.settledIndex = state.log.lastIndex;
}

/** Counts an entry that the leader appends. */
export function addToBacklog(state: LeaderLogState, entry: Entry): void {
  state.backlogBytes += entryBytes(entry);
}

/** Subtracts the entries that are now committed, durable and applied. */
export function settleBacklog(state: LeaderLogState): void {
  if (state.role !== 'leader') return;
  const settled = Math.min(state.commitIndex, state.storedIndex, state.lastApplied);
  for (; state.settledIndex < settled; state.settledIndex++) {
    state.backlogBytes -= entryBytes(entryAt(state.log, state.settledIndex + 1));
  }
}

/**
 * Emits `drained`, which tells callers that were refused as `overloaded` to retry. Waits until the backlog is down to
 * half of its limit, so that the event does not fire after every settled entry. Also waits until the largest refused
 * proposal fits, since its retry would otherwise be refused again.
 */
export function emitDrained(server: Server): void {
  const { state, options } = server;
  const { refusedBytes } = state;
  const threshold = Math.max(0, Math.min(options.maxUncommittedBytes / 2, options.maxUncommittedBytes - refusedBytes));
  if (state.backlogBytes > threshold) return;
  state.refusedBytes = 0;
  output(server, { type: 'drained' });
}

/**
 * Evicts entries from memory that can be read back from the journal: committed and durable entries on followers,
 * settled entries on leaders. Entries that are applied and on all followers are evicted as soon as they are more than
 * half of the entries in memory, because garbage collection costs more with each live object. The other entries stay
 * until the memory limit is reached.
 */
export function evictSettled({ state }: Server): void {
  const { role, log, peers, settledIndex, commitIndex, storedIndex, applying } = state;
  const upTo = Math.min(storedIndex, role === 'leader' ? settledIndex : commitIndex);
  const unneededUpTo = Math.min(upTo, applying, ...peers.map(({ matchIndex }) => matchIndex));
  if (log.lastIndex - unneededUpTo < log.entries.length / 2) evict(log, unneededUpTo);
  evictIfOverLimit(log, upTo);
}
