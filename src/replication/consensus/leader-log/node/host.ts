import type { LogHost } from '../../../log/log-host.js';
import type { LogHostOptions } from '../../../log/log-host-options.js';
import type { SentData } from '../../../log/link-watch.js';
import { commitRoleOf } from '../../../log/commit-notices.js';
import { roundNumber } from '../../../log/round-trips.js';
import { payloadBytes } from '../../entry-size.js';
import { hasAlwaysLedAlone } from '../admission.js';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.js';
import { takeCommitMarker } from '../commit-marker.js';
import { membersIn } from '../configuration.js';
import { entriesBytes, type Entry, type LeaderLogRecord } from '../entry.js';
import { neverHadCommands } from '../log.js';
import { canReach } from '../membership.js';
import { isReplication, type LeaderLogMessage } from '../messages.js';
import type { LeaderLogMachine } from '../machine.js';
import { createDivergenceChecks } from './divergence-checks.js';
import type { ResolvedNodeOptions } from './options.js';
import { sendSample } from './samples.js';
import { decodeEntry, encodeRecords } from '../record-codec.js';
import { isSendingSnapshot } from '../snapshot-sending.js';
import { currentConfiguration, type LeaderLogState } from '../state.js';

/** A {@link LogHost} for the leader-based protocols. The host performs all I/O for a node's protocol machine. */
export type Host<Result> = LogHost<
  LeaderLogMessage,
  LeaderLogCommand,
  LeaderLogOutput,
  LeaderLogRecord,
  LeaderLogState,
  Entry,
  Result
>;

/** Options of a {@link Host}. */
export type HostOptions<Result> = LogHostOptions<
  LeaderLogMessage,
  LeaderLogCommand,
  LeaderLogOutput,
  LeaderLogRecord,
  LeaderLogState,
  Entry,
  Result
>;

function dataOf(message: LeaderLogMessage): SentData | null {
  if (message.type === 'appendEntries') return { bytes: entriesBytes(message.entries) };
  if (message.type !== 'installSnapshot') return null;
  return { bytes: message.data.length, chunk: { snapshotIndex: message.lastIncludedIndex, offset: message.offset } };
}

/**
 * Derives the host's options from the node's options and state. Most are callbacks through which the
 * protocol-independent host inspects messages. The node itself supplies the options that the return type omits.
 */
export function createHostOptions<Result>(
  options: ResolvedNodeOptions<Result>,
  machine: LeaderLogMachine<unknown, unknown, unknown, LeaderLogState>,
): Omit<HostOptions<Result>, 'parse' | 'diagnostics' | 'events' | 'deliver'> {
  const { tuning, clock, protocol } = options;
  const state = machine.state();
  return {
    ...options,
    ...tuning,
    machine: machine as HostOptions<Result>['machine'],
    encode: (group, records) => encodeRecords(group, records, protocol),
    decodeEntry,
    maxProposedBytes: tuning.maxUncommittedBytes,
    bytesOf: payloadBytes,
    termOf: (entry) => entry.term,
    // The heartbeat round of a request (`asked`) or a reply (`answered`), or 0 for other messages.
    roundsOf: {
      asked: (message) => (message.type === 'appendEntries' ? roundNumber(message.term, message.round) : 0),
      answered: (message) => (message.type === 'appendEntriesReply' ? roundNumber(message.term, message.round) : 0),
    },
    commitRoleOf: (message) => (message.type === 'appendEntries' ? commitRoleOf(message) : null),
    dataOf,
    startsTransfer: (message) => message.type === 'installSnapshot' && message.offset === 0,
    takeCommitMarker: () => takeCommitMarker(state),
    divergenceChecks: createDivergenceChecks(state),
    received: (from, message) => sendSample(options, state, from, message),
    senders: {
      isLeader: (message) => message.type === 'appendEntries' && state.admitted && message.term >= state.currentTerm,
      isFollower: (message) =>
        message.type === 'appendEntriesReply' && message.success && message.term === state.currentTerm,
      // A server that has always led alone can only hear from another leader if it has lost its journal.
      provesLoss: (message) => isReplication(message) && hasAlwaysLedAlone({ state }),
    },
    currentMembers: () => membersIn(currentConfiguration(state)),
    membership: () => currentConfiguration(state),
    canReach: (target, alive) => canReach(currentConfiguration(state), target, alive),
    isNew: () => neverHadCommands(state.log),
    isSending: () => isSendingSnapshot(state, clock.now() - tuning.electionTimeoutMs),
  };
}
