import type { Journal } from '../../core/journal.ts';
import { recoverOwnLog } from '../../host/consensus/own-journal.ts';
import type { BootstrapOptions } from '../../host/log/log-options.ts';
import { onDiskOf } from '../../host/log/on-disk.ts';
import type { StateMachine } from '../../host/log/state-machine.ts';
import type { MultiPaxosRecord } from './entry.ts';
import type { ResolvedMultiPaxosOptions } from './options.ts';
import { decodeRecord, encodeRecords, snapshotHeader } from './record-codec.ts';
import { initialState, replay, replaySnapshot, type MultiPaxosState } from './state.ts';

/**
 * Rebuilds the state from the journal, and restores the state machine from the checkpoint. Later entries are applied
 * once they are known to be chosen.
 *
 * @param onMetadata - see {@link decodeRecord}
 * @throws MalformedError for data that Multi-Paxos did not write, QuorateError with code `journal-mismatch` for a log
 * of another protocol, and any error of the journal or the state machine
 */
export async function recover(
  journal: Journal,
  group: string,
  options: ResolvedMultiPaxosOptions,
  stateMachine: StateMachine,
  onMetadata?: (decoded: unknown) => void,
): Promise<MultiPaxosState> {
  const state = initialState(options);
  await recoverOwnLog('Multi-Paxos', {
    journal,
    group,
    stateMachine,
    headers: snapshotHeader,
    replaySnapshot(header) {
      replaySnapshot(state, header);
      state.history = header.history;
    },
    replay: (record) => replay(state, decodeRecord(record, onMetadata)),
  });
  return state;
}

/**
 * Makes a node with an empty journal an initial member, by writing the bootstrap record (`founding`). Does nothing for
 * any other node.
 *
 * @throws QuorateError with code `journal-mismatch` if the journal is empty, but a state machine on disk is not
 */
export async function bootstrap(
  journal: Journal,
  group: string,
  state: MultiPaxosState,
  { members, identity, newCluster, stateMachine }: BootstrapOptions & { readonly stateMachine?: StateMachine },
): Promise<void> {
  const isBlank = state.promised === null && state.identity === null && state.log.snapshotIndex === 0;
  if (isBlank && stateMachine !== undefined) onDiskOf(stateMachine)?.requireEmpty('new');
  if (!isBlank || members.length === 0) return;
  const voters = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const record: MultiPaxosRecord = {
    type: 'founding',
    membership: { voters, learners: [] },
    identity,
    admitted: newCluster,
  };
  await journal.append(encodeRecords(group, [record]));
  replay(state, record);
}
