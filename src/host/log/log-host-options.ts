import type { JournalRecord } from '../../core/journal.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { ChannelDriverOptions } from '../driver/channel-driver.ts';
import type { Member } from '../driver/members.ts';
import type { AppliedLogOptions } from './applied-log.ts';
import type { SenderChecks } from './cluster-gate.ts';
import type { CommitRole } from './commit-notices.ts';
import type { DivergenceChecks } from './divergence-detector.ts';
import type { SentData } from './link-watch.ts';
import type { LogMachineCommand } from './log-machine.ts';
import type { ResolvedLogNodeOptions } from './log-options.ts';
import type { LogWrites } from './log-writes.ts';
import type { ProtocolMembers } from './member-changes.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import type { RoundExtractors } from './round-trips.ts';
import type { SnapshotTakingOptions } from './snapshot-taking.ts';

/** The node, with its `emit` method for the events that the host emits. */
interface HostEventEmitter extends Pick<ReplicatedLog, 'read' | 'status'> {
  emit(event: 'tooLarge', entry: { readonly member: NodeId; readonly index: number }): boolean;
  emit(event: 'snapshot' | 'installed', index: number): boolean;
  emit(event: 'snapshotFailed' | 'failed', error: unknown): boolean;
}

/**
 * Options of a `LogHost`, which performs the I/O for a consensus machine: the node's resolved options, the
 * protocol-specific hooks, and the node's callbacks.
 */
export interface LogHostOptions<Message, Command, Output, Write, State, Entry, Result>
  extends
    ResolvedLogNodeOptions<Result>,
    ProtocolMembers,
    LogWrites<Write>,
    Pick<
      ChannelDriverOptions<Message, NoInfer<Command> | LogMachineCommand<Entry>, Output, Write, State>,
      'channel' | 'machine' | 'parse' | 'ignores' | 'dropped' | 'deliver'
    >,
    Pick<
      AppliedLogOptions<Command, Entry, Result>,
      'maxPendingReads' | 'maxProposedBytes' | 'bytesOf' | 'termOf' | 'overloaded'
    >,
    Pick<SnapshotTakingOptions, 'maxTrailingEntries' | 'isSending'> {
  readonly forwardProposals?: boolean;
  readonly electionTimeoutMs: number;
  readonly heartbeatIntervalMs: number;
  readonly stalledWriteMs: number;
  readonly decodeEntry: (record: JournalRecord) => Entry;
  /** Extracts the round number from heartbeats and their replies. */
  readonly roundsOf: RoundExtractors<Message>;
  /**
   * Classifies a message as a `notice`, which carries only the commit index and may be delayed, or an `append`, which
   * makes a delayed notice unnecessary.
   */
  readonly commitRoleOf: (message: Message) => CommitRole;
  /** Returns the entries or the snapshot chunk that a message carries; `null` for neither. */
  readonly dataOf: (message: Message) => SentData | null;
  /** Whether a message makes its receiver start a snapshot transfer. */
  readonly startsTransfer: (message: Message) => boolean;
  /** The checks that detect from messages that a journal has lost entries. */
  readonly divergenceChecks: DivergenceChecks<Message>;
  /** Classifies messages by the sender's role, for the cluster id check. */
  readonly senders: SenderChecks<Message>;
  /** Called with each message before the machine gets it. */
  readonly received?: (from: NodeId, message: Message) => void;
  /** Called when a peer connects or disconnects. */
  readonly peerChanged?: () => void;
  /** Replaces a command before the machine gets it. */
  readonly prepare?: (command: NoInfer<Command> | LogMachineCommand<Entry>) => NoInfer<Command> | undefined;
  /** Returns the current members. */
  readonly currentMembers: () => readonly Member[];
  /** Whether no command was ever in the log. */
  readonly isNew: () => boolean;
  /** Called after entries were applied. */
  readonly applied?: (entries: readonly Entry[]) => void;
  /** The node, on which the host emits the {@link LogNodeEvents}. */
  readonly events: HostEventEmitter;
  /** Called when the node has closed or failed. */
  readonly ended?: (reason: Error) => void;
}
