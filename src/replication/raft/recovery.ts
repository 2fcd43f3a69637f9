import type { Clock } from '../../base/core/clock.js';
import type { Journal } from '../../base/core/journal.js';
import { requireOwn } from '../../io/driver/group.js';
import type { Founding } from '../log/log-options.js';
import { recoverLog } from '../log/snapshot-header.js';
import type { StateMachine } from '../log/state-machine.js';
import { introductionsNeeded } from './admission.js';
import { configurationOf } from './configuration.js';
import type { Identity, RaftRecord } from './entry.js';
import { jump } from './jump.js';
import type { ResolvedRaftOptions } from './options.js';
import { decodeRecord, encodeRecords, snapshotHeader } from './record-codec.js';
import { inconsistent, initialState, replay, replaySnapshot, type RaftState } from './state.js';

/**
 * Brings the state back that the journal holds, and the state machine to where the checkpoint was taken; what follows in
 * the log is applied once it is known to be committed. The first member of a restored cluster applies it at once, see {@link jump}.
 *
 * @throws QuorateError with code `journal-inconsistent` or `journal-mismatch`, and what the journal and the state machine throw
 */
export async function recover(
  journal: Journal,
  group: string,
  options: ResolvedRaftOptions,
  stateMachine: StateMachine,
  clock: Clock,
): Promise<RaftState> {
  const state = initialState(options);
  let identity: Identity | undefined;
  await recoverLog({
    journal,
    group,
    stateMachine,
    headers: snapshotHeader,
    replaySnapshot: (header) => replaySnapshot(state, header),
    replay(bytes) {
      const record = decodeRecord(bytes);
      if (record.type === 'identity') identity = record;
      replay(state, record);
    },
  });
  checkEnd(state);
  requireOwn(state.identity, options.id);
  if (identity !== undefined) await jump(state, { journal, group, stateMachine, identity, wallMs: clock.wall() });
  return state;
}

/** Checks that the log of a journal reaches its snapshot. @throws QuorateError with code `journal-inconsistent` */
export function checkEnd({ log }: RaftState): void {
  if (log.lastIndex >= log.snapshotIndex) return;
  throw inconsistent(`ends at entry ${log.lastIndex}, before its snapshot at ${log.snapshotIndex}`);
}

/** Whether a server has ever been part of a cluster. */
function isBlank(state: RaftState): boolean {
  return state.log.lastIndex === 0 && state.currentTerm === 0;
}

/**
 * Makes a blank server a founding member: its journal gets an identity, and its log begins with the entry with which
 * that of every founding member begins, of term 1, which says who they are. One that is not blank stays as it is.
 */
export async function bootstrap(journal: Journal, group: string, state: RaftState, founding: Founding): Promise<void> {
  if (!isBlank(state)) return;
  const { members, identity, newCluster } = founding;
  const introduced = introductionsNeeded(members.length) === 0;
  // In this order: a torn append may leave the first one, and a journal with members and no identity asks nobody.
  const records: readonly RaftRecord[] = [
    { type: 'identity', identity, admitted: introduced || newCluster, introduced },
    { type: 'configuration', index: 1, term: 1, data: configurationOf(members) },
  ];
  await journal.append(encodeRecords(group, records));
  for (const record of records) replay(state, record);
}
