import type { Journal } from '../../core/journal.ts';
import type { ProtocolName } from '../../host/consensus/protocol-names.ts';
import { applyError } from '../../host/log/log-errors.ts';
import { onDiskOf } from '../../host/log/on-disk.ts';
import { indexAfterRestore } from '../../host/log/restored-index.ts';
import { copiedChunks, takeSnapshot } from '../../host/log/snapshot-contract.ts';
import { applyTo, requireResults, type CommittedCommand, type StateMachine } from '../../host/log/state-machine.ts';
import { withHeader } from './checkpoints.ts';
import type { Identity, LeaderLogRecord } from './entry.ts';
import { lastTerm } from './log.ts';
import { decodeEntry, encodeRecords } from './record-codec.ts';
import {
  configurationIndex,
  currentConfiguration,
  inconsistentJournalError,
  replaySnapshot,
  type LeaderLogState,
} from './state.ts';

/*
 * Skips log indexes after a restore from a backup. The old cluster kept running after the backup, and used indexes that
 * the backup does not contain. To avoid reusing those indexes, the first member of the new cluster applies its log and
 * stores a snapshot at a much higher index, derived from the wall clock, before it takes part. The other members cannot
 * be elected without the first member (see `seedNewCluster`), and receive that snapshot. So only one member's clock
 * matters, and the result is an ordinary snapshot.
 */

/** Options of {@link jumpAfterRestore}. */
export interface JumpOptions {
  readonly journal: Journal;
  readonly group: string;
  readonly protocol: ProtocolName;
  readonly stateMachine: StateMachine;
  /** The last identity record in the journal. */
  readonly identity: Identity;
  readonly wallMs: number;
}

/**
 * Moves the log index of a restored cluster far ahead, at the first start of the cluster's first member. Does nothing
 * for other members, or at later starts. The checkpoint replaces the whole log, so the term and the members' journal
 * identities (`state.acquaintances`) are rewritten with it. If the call rejects, the journal is unchanged.
 *
 * @throws any error of the journal or the state machine
 */
export async function jumpAfterRestore(state: LeaderLogState, options: JumpOptions): Promise<void> {
  const { journal, group, protocol, stateMachine, identity, wallMs } = options;
  const { restored = false, ...ownIdentity } = identity;
  if (!restored || stateMachine.restoredFromBackup === undefined || !hasNeverCampaigned(state)) return;
  onDiskOf(stateMachine)?.requireEmpty('restored');
  await applyLog(state, options);
  const { currentTerm: term, log } = state;
  const header = { index: indexAfterRestore(log.lastIndex, wallMs), term, configuration: currentConfiguration(state) };
  await stateMachine.restoredFromBackup(header.index);
  const records: LeaderLogRecord[] = [
    { type: 'hardState', term, votedFor: null },
    ownIdentity,
    ...Object.entries(state.acquaintances).map(([member, journalIdentity]) => {
      return { type: 'introduced', member, identity: journalIdentity } as const;
    }),
  ];
  const retainedRecords = encodeRecords(group, records, protocol);
  const chunks = copiedChunks(takeSnapshot(stateMachine));
  await journal.checkpoint(group, withHeader(header, chunks), { keepFrom: Infinity, carry: retainedRecords });
  replaySnapshot(state, header);
  state.history = [];
}

/**
 * Whether this member has never started an election. Stored format: a release that did not skip indexes may already
 * have run on this journal and held an election. It is then too late to skip, because other members may have entries at
 * the old indexes.
 */
function hasNeverCampaigned(state: LeaderLogState): boolean {
  const { currentTerm, votedFor, log } = state;
  return votedFor === null && currentTerm === lastTerm(log) && configurationIndex(state) === log.lastIndex;
}

/** Applies the whole log. All entries count as committed, because no other member can lead before this member. */
async function applyLog({ log }: LeaderLogState, { journal, group, stateMachine }: JumpOptions): Promise<void> {
  for (let next = log.snapshotIndex + 1; next <= log.lastIndex;) {
    const entries = (await journal.read(group, next, log.lastIndex)).map(decodeEntry);
    if (entries[0]?.index !== next) throw inconsistentJournalError(`lacks entry ${next}`);
    next += entries.length;
    const commands = entries.flatMap(({ type, index, data }): CommittedCommand[] => {
      // Copy the data, so that a state machine that keeps it does not retain the whole buffer.
      return type === 'command' ? [{ index, data: new Uint8Array(data) }] : [];
    });
    if (commands.length > 0) requireResults(await applyCommands(stateMachine, commands), commands);
  }
}

async function applyCommands(
  machine: StateMachine,
  commands: readonly CommittedCommand[],
): Promise<readonly unknown[]> {
  try {
    return await applyTo(machine, commands);
  } catch (error) {
    throw applyError(error, commands);
  }
}
