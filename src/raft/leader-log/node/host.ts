import { payloadBytes } from '../../../host/consensus/entry-size.ts';
import { commitRoleOf } from '../../../host/log/commit-notices.ts';
import type { SentData } from '../../../host/log/link-watch.ts';
import type { LogHostOptions } from '../../../host/log/log-host-options.ts';
import type { LogHost } from '../../../host/log/log-host.ts';
import { roundNumber } from '../../../host/log/round-trips.ts';
import { hasAlwaysLedAlone } from '../admission.ts';
import type { LeaderLogCommand, LeaderLogOutput } from '../commands.ts';
import { takeCommitMarker } from '../commit-marker.ts';
import { membersIn } from '../configuration.ts';
import { entriesBytes, type Entry, type LeaderLogRecord } from '../entry.ts';
import { neverHadCommands } from '../log.ts';
import type { LeaderLogMachine } from '../machine.ts';
import { canReach } from '../membership.ts';
import { isReplication, type LeaderLogMessage } from '../messages.ts';
import { decodeEntry, encodeRecords } from '../record-codec.ts';
import { isSendingSnapshot } from '../snapshot-sending.ts';
import { currentConfiguration, type LeaderLogState } from '../state.ts';
import { createDivergenceChecks } from './divergence-checks.ts';
import type { ResolvedNodeOptions } from './options.ts';
import { sendSample } from './samples.ts';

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
