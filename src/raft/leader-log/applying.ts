/**
 * Applies committed entries, and compacts the log after a snapshot. The journal stores a snapshot as a checkpoint,
 * which replaces the earlier records. Records that must survive that, such as the term and vote, are rewritten with the
 * checkpoint (its `carry`).
 */
import { ApplyRules } from '../../host/consensus/applying.ts';
import { firstToKeep } from '../../host/log/compaction.ts';
import { checkpointRecords } from './admission.ts';
import { settleBacklog } from './backlog.ts';
import type { LeaderLogCommand } from './commands.ts';
import { output, saveHardState, type Server } from './context.ts';
import type { Entry } from './entry.ts';
import { compact, firstIndexInMemory, sliceEntries, termAt } from './log.ts';
import { isRecentlyActive } from './progress.ts';
import { configurationAt } from './state.ts';

/** The highest index that the state machine may apply. */
export function appliableIndex(server: Server): number {
  return server.protocol.appliableIndex?.(server) ?? server.state.commitIndex;
}

/** All servers: if commitIndex > lastApplied, apply the entries in between (Raft paper, figure 2). */
export const applyRules: ApplyRules<Server, Entry> = /* @__PURE__ */ new ApplyRules<Server, Entry>({
  committedIndex: appliableIndex,
  isInstalling: ({ state }) => state.install?.finishing === true,
  entriesFrom: (server, from) => {
    const { log } = server.state;
    return from < firstIndexInMemory(log)
      ? null
      : sliceEntries(log, from, appliableIndex(server), server.options.maxApplyBytes);
  },
  readFrom: (server, from) => {
    const to = Math.min(appliableIndex(server), firstIndexInMemory(server.state.log) - 1);
    const { id: reader, maxApplyBytes: maxBytes } = server.options;
    output(server, { type: 'readLog', reader, from, to, maxBytes });
  },
  output,
});

/** The state machine has applied everything up to `index`. */
export function handleApplied(server: Server, index: number): void {
  applyRules.applied(server, index);
  settleBacklog(server.state);
}

/** Records that the host took a snapshot at `index`, the last index that its state machine has applied. */
export function handleSnapshotTaken(server: Server, index: number): void {
  handleApplied(server, index);
  server.state.snapshotTaken = index;
}

/**
 * Asks the host to store the snapshot that it took, at index `state.snapshotTaken`. Waits until the log is committed
 * and durable up to the snapshot, since later entries would otherwise leave a gap. Also waits while the leader's
 * snapshot is being received, which may make the local snapshot obsolete. The checkpoint carries the current term and
 * vote, so they are at least as recent as any record that it replaces.
 */
export function storeSnapshot(server: Server): void {
  const { state } = server;
  const index = state.snapshotTaken;
  if (index > Math.min(state.storedIndex, state.commitIndex) || state.install !== null) return;
  const term = termAt(state.log, index);
  if (server.protocol.mayCompact?.(server, term ?? 0) === false) return;
  state.snapshotTaken = 0;
  if (index <= state.log.snapshotIndex || term === undefined) return;
  saveHardState(server);
  output(server, {
    type: 'checkpoint',
    index,
    term,
    configuration: configurationAt(state, index),
    firstIndex: firstIndexToKeep(server, index),
    carry: checkpointRecords(server),
  });
}

/** The first log index to keep after a snapshot at `index`, given the entries that active followers still need. */
function firstIndexToKeep(server: Server, index: number): number {
  const { peers, log } = server.state;
  const activePeers = peers.filter((peer) => isRecentlyActive(server, peer));
  const needed = activePeers.map(({ matchIndex, snapshot }) => Math.max(matchIndex, snapshot?.index ?? 0) + 1);
  return firstToKeep(index, server.options, log.firstIndex, needed);
}

/** The checkpoint is durable, and entries below `firstIndex` are gone from the journal. */
export function handleCompacted(
  { state }: Server,
  { index, firstIndex }: LeaderLogCommand & { type: 'compacted' },
): void {
  state.snapshotAsked = false;
  if (index < state.log.snapshotIndex || termAt(state.log, index) === undefined) return;
  const configuration = configurationAt(state, index);
  // Never move `firstIndex` back: an overlapping earlier checkpoint may already have deleted entries that this
  // checkpoint meant to keep.
  compact(state.log, index, Math.max(firstIndex, state.log.firstIndex));
  const later = state.configurations.filter((item) => item.index > index);
  state.configurations = [{ index, configuration }, ...later];
}
