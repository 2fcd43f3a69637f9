import type { Journal } from '../../core/journal.ts';
import { otherProtocolError, recoverOwnLog } from '../../host/consensus/own-journal.ts';
import type { ProtocolName } from '../../host/consensus/protocol-names.ts';
import { requireJournalOwner } from '../../host/driver/group.ts';
import type { BootstrapOptions } from '../../host/log/log-options.ts';
import { onDiskOf } from '../../host/log/on-disk.ts';
import { introductionsNeeded } from './admission.ts';
import { restoreCommitMarker } from './commit-marker.ts';
import { configurationOf } from './configuration.ts';
import type { Identity, LeaderLogRecord } from './entry.ts';
import { jumpAfterRestore } from './index-jump.ts';
import type { ResolvedNodeOptions } from './node/options.ts';
import { decodeRecord, encodeRecords, protocolOf, snapshotHeader } from './record-codec.ts';
import { inconsistentJournalError, replay, replaySnapshot, type LeaderLogState } from './state.ts';

/**
 * Replays the journal into a blank state, and restores the state machine from the checkpoint. Later entries are applied
 * once they are known to be committed. The first member of a restored cluster applies them at once; see
 * {@link jumpAfterRestore}. A server with an empty journal becomes an initial member if `members` is given.
 *
 * @throws QuorateError with code `journal-inconsistent` or `journal-mismatch`, and any error of the journal or the
 *   state machine
 */
export async function recover<State extends LeaderLogState>(
  state: State,
  options: ResolvedNodeOptions<unknown>,
): Promise<State> {
  const { journal, group, protocol, stateMachine, clock } = options;
  let identity: Identity | undefined;
  await recoverOwnLog(protocol, {
    journal,
    group,
    stateMachine,
    headers: snapshotHeader,
    replaySnapshot(header) {
      replaySnapshot(state, header);
      state.history = header.history;
    },
    replay(bytes) {
      const record = decodeRecord(bytes);
      if (protocolOf(bytes) !== protocol) throw otherProtocolError(group, protocolOf(bytes), protocol);
      if (record.type === 'identity') identity = record;
      replay(state, record);
    },
  });
  checkLogEnd(state);
  restoreCommitMarker(state);
  requireJournalOwner(state.identity, options.tuning.id);
  if (isBlank(state)) onDiskOf(stateMachine)?.requireEmpty('new');
  if (identity !== undefined) await jumpAfterRestore(state, { ...options, identity, wallMs: clock.wall() });
  if (options.members.length > 0) await bootstrap(journal, group, state, options);
  return state;
}

/** Checks that the log of a journal reaches its snapshot. @throws QuorateError with code `journal-inconsistent` */
export function checkLogEnd({ log }: LeaderLogState): void {
  if (log.lastIndex >= log.snapshotIndex) return;
  throw inconsistentJournalError(`ends at entry ${log.lastIndex}, before its snapshot at ${log.snapshotIndex}`);
}

/** Whether a server has never been part of a cluster. */
function isBlank(state: LeaderLogState): boolean {
  return state.log.lastIndex === 0 && state.currentTerm === 0;
}

/**
 * Makes a blank server an initial member. Its journal gets an identity, and its log gets the first entry that all
 * initial members share: the initial configuration, in term 1. Does nothing if the server is not blank.
 */
export async function bootstrap(
  journal: Journal,
  group: string,
  state: LeaderLogState,
  options: BootstrapOptions & { readonly protocol?: ProtocolName },
): Promise<void> {
  if (!isBlank(state)) return;
  const { members, identity, newCluster, protocol } = options;
  const isSoleMember = introductionsNeeded(members.length) === 0;
  // The identity is written first, because a crash may leave only the first record. With a configuration but no
  // identity, the server would skip the admission check, in which the other members verify that it has not lost an
  // earlier journal.
  const records: readonly LeaderLogRecord[] = [
    { type: 'identity', identity, admitted: isSoleMember || newCluster, introduced: isSoleMember },
    { type: 'configuration', index: 1, term: 1, data: configurationOf(members) },
  ];
  await journal.append(encodeRecords(group, records, protocol));
  for (const record of records) replay(state, record);
}
