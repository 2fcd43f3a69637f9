import type { Journal } from '../../../base/core/journal.js';
import { applyError } from '../../log/log-errors.js';
import { indexAfterRestore } from '../../log/restored-index.js';
import { copiedChunks, snapshotToStore } from '../../log/snapshot-contract.js';
import { applyTo, requireResults, type CommittedCommand, type StateMachine } from '../../log/state-machine.js';
import { withHeader } from './checkpoints.js';
import type { Identity, LeaderLogRecord } from './entry.js';
import { lastTerm } from './log.js';
import type { ProtocolName } from './protocol.js';
import { decodeEntry, encodeRecords } from './record-codec.js';
import {
  configurationIndex,
  currentConfiguration,
  inconsistent,
  replaySnapshot,
  type LeaderLogState,
} from './state.js';

/*
 * The old cluster went on after its backup, and gave out numbers that the backup does not know. So the first member of the new one, before
 * it takes part, applies the log and stores a snapshot at an index far ahead. The others cannot be elected without it (see `seedNewCluster`),
 * and get that snapshot. So one clock decides, and all versions read the result: it is a snapshot like any other.
 */

/** What {@link jump} needs. */
export interface JumpOptions {
  readonly journal: Journal;
  readonly group: string;
  readonly protocol: ProtocolName;
  readonly stateMachine: StateMachine;
  /** The last one that the journal has. */
  readonly identity: Identity;
  readonly wallMs: number;
}

/**
 * Moves the log index of a restored cluster far ahead, at the first start of the cluster's first member. If the call
 * rejects, the journal is unchanged.
 *
 * @throws any error of the journal or the state machine
 */
export async function jump(state: LeaderLogState, options: JumpOptions): Promise<void> {
  const { journal, group, protocol, stateMachine, identity, wallMs } = options;
  const { restored = false, ...own } = identity;
  if (!restored || stateMachine.restoredFromBackup === undefined || !hasNeverCampaigned(state)) return;
  await applyLog(state, options);
  const { currentTerm: term, log } = state;
  const header = { index: indexAfterRestore(log.lastIndex, wallMs), term, configuration: currentConfiguration(state) };
  await stateMachine.restoredFromBackup(header.index);
  const records: LeaderLogRecord[] = [
    { type: 'hardState', term, votedFor: null },
    own,
    ...Object.entries(state.acquaintances).map(([member, known]) => {
      return { type: 'introduced', member, identity: known } as const;
    }),
  ];
  const carry = encodeRecords(group, records, protocol);
  const chunks = copiedChunks(snapshotToStore(stateMachine));
  await journal.checkpoint(group, withHeader(header, chunks), { keepFrom: Infinity, carry });
  replaySnapshot(state, header);
}

/** A version that does not jump may have run on this journal. Once that has campaigned, others may have entries at the old indexes. */
function hasNeverCampaigned(state: LeaderLogState): boolean {
  const { currentTerm, votedFor, log } = state;
  return votedFor === null && currentTerm === lastTerm(log) && configurationIndex(state) === log.lastIndex;
}

/** All entries count as committed: no other member can lead before this one. */
async function applyLog({ log }: LeaderLogState, { journal, group, stateMachine }: JumpOptions): Promise<void> {
  for (let next = log.snapshotIndex + 1; next <= log.lastIndex;) {
    const entries = (await journal.read(group, next, log.lastIndex)).map(decodeEntry);
    if (entries[0]?.index !== next) throw inconsistent(`lacks entry ${next}`);
    next += entries.length;
    const commands = entries.flatMap(({ type, index, data }): CommittedCommand[] => {
      return type === 'command' ? [{ index, data: new Uint8Array(data) }] : []; // it may be kept, without the bytes around it
    });
    if (commands.length > 0) requireResults(await resultsOf(stateMachine, commands), commands);
  }
}

async function resultsOf(machine: StateMachine, commands: readonly CommittedCommand[]): Promise<readonly unknown[]> {
  try {
    return await applyTo(machine, commands);
  } catch (error) {
    throw applyError(error, commands);
  }
}
