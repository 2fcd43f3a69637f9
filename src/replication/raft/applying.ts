import { ApplyRules } from '../consensus/applying.js';
import { firstToKeep } from '../consensus/retention.js';
import { carriedRecords } from './admission.js';
import { settleBacklog } from './backlog.js';
import type { RaftCommand } from './commands.js';
import { output, saveHardState, type Raft } from './context.js';
import type { Entry } from './entry.js';
import { compact, memoryFrom, sliceEntries, termAt } from './log.js';
import { isHeard } from './progress.js';
import { configurationAt } from './state.js';

/** All servers: if commitIndex > lastApplied, apply what is between (figure 2). */
export const applying: ApplyRules<Raft, Entry> = /* @__PURE__ */ new ApplyRules<Raft, Entry>({
  committedIndex: ({ state }) => state.commitIndex,
  isInstalling: ({ state }) => state.install?.finishing === true,
  entriesFrom: ({ state: { log, commitIndex }, options }, from) =>
    from < memoryFrom(log) ? null : sliceEntries(log, from, commitIndex, options.maxApplyBytes),
  readFrom: (raft, from) => {
    const { log, commitIndex } = raft.state;
    const { id: reader, maxApplyBytes: maxBytes } = raft.options;
    output(raft, { type: 'readLog', reader, from, to: Math.min(commitIndex, memoryFrom(log) - 1), maxBytes });
  },
  output,
});

/** The state machine has applied everything up to `index`. */
export function applied(raft: Raft, index: number): void {
  applying.applied(raft, index);
  settleBacklog(raft.state);
}

/** The host took a snapshot at `index`, where its state machine stands. */
export function snapshotTaken(raft: Raft, index: number): void {
  applied(raft, index);
  raft.state.snapshotTaken = index;
}

/**
 * Asks the host to store the snapshot that it took. Not before the log is durable that far, since what follows would leave a
 * gap, nor while one from the leader comes in, which may make it pointless. The term and vote that it carries are those of
 * this moment, not older than any record that it replaces.
 */
export function storeSnapshot(raft: Raft): void {
  const { state } = raft;
  const index = state.snapshotTaken;
  if (index > state.storedIndex || state.install !== null) return;
  state.snapshotTaken = 0;
  const term = termAt(state.log, index);
  if (index <= state.log.snapshotIndex || term === undefined) return;
  saveHardState(raft);
  output(raft, {
    type: 'checkpoint',
    index,
    term,
    configuration: configurationAt(state, index),
    firstIndex: keptFrom(raft, index),
    carry: carriedRecords(raft),
  });
}

function keptFrom(raft: Raft, index: number): number {
  const { peers, log } = raft.state;
  const heard = peers.filter((peer) => isHeard(raft, peer));
  const needed = heard.map(({ matchIndex, snapshot }) => Math.max(matchIndex, snapshot?.index ?? 0) + 1);
  return firstToKeep(index, raft.options, log.firstIndex, needed);
}

/** The checkpoint is durable, and entries below `firstIndex` are gone from the journal. */
export function compacted({ state }: Raft, { index, firstIndex }: RaftCommand & { type: 'compacted' }): void {
  state.snapshotAsked = false;
  if (index < state.log.snapshotIndex || termAt(state.log, index) === undefined) return;
  const configuration = configurationAt(state, index);
  // What an earlier checkpoint has not kept is gone, also when this one, asked for meanwhile, would have kept it.
  compact(state.log, index, Math.max(firstIndex, state.log.firstIndex));
  const later = state.configurations.filter((known) => known.index > index);
  state.configurations = [{ index, configuration }, ...later];
}
