/**
 * Tracks how much of the log is durable. Writes are numbered in order. `state.unstored` is the queue of pending
 * batches, each with its write number and last log index.
 */
import { settleBacklog } from './backlog.ts';
import type { Server } from './context.ts';
import { voterIds } from './roles.ts';
import type { LeaderLogState } from './state.ts';

/** The number of the write that makes the log durable up to `index`; 0 if the log is already durable that far. */
export function durableAfter(state: LeaderLogState, index: number): number {
  if (index <= state.storedIndex) return 0;
  return state.unstored.find((batch) => batch.index >= index)?.write ?? state.writeCount;
}

/**
 * Forgets the pending writes of the entries from `index` on, which are about to be replaced. The completion of those
 * writes must not mark the new entries as durable.
 */
export function dropUnstoredFrom(state: LeaderLogState, index: number): void {
  while (state.unstored.length > 0 && state.unstored.at(-1)!.index >= index) state.unstored.pop();
  state.storedIndex = Math.min(state.storedIndex, index - 1);
}

/** Handles the completion of all writes up to number `upTo`. */
export function handleStored(server: Server, upTo: number): void {
  const { state, turn } = server;
  if (state.hardStateWrite <= upTo) state.hardStateWrite = 0;
  while (state.unstored.length > 0 && state.unstored[0]!.write <= upTo) {
    state.storedIndex = Math.max(state.storedIndex, state.unstored.shift()!.index);
    turn.matchChanged = true;
  }
  if (state.unstored.length > 0) state.unstored[0]!.at = server.now;
  settleBacklog(state);
}

/**
 * Whether entries are waiting and the disk has completed no write for `stalledWriteMs`. A slow disk that makes progress
 * is not stalled. Always false for the only voter: no other server could take over, and after a re-election the waiting
 * entries would no longer count towards the backlog limit.
 */
export function diskStalled(server: Server): boolean {
  const oldest = server.state.unstored[0];
  return oldest !== undefined && server.now - oldest.at >= server.options.stalledWriteMs && voterIds(server).length > 1;
}
