/**
 * The saved state of the heartbeat machine. A "run" is one incarnation of a process, identified by a gpid (global
 * process id). A run is "retired" once it has stopped or a restart has replaced it.
 */
import type { NodeId } from '../../core/node-id.ts';
import type { WithGpidOrText } from '../../id/gpid.ts';
import type { SuspicionReason } from './commands.ts';
import type { HeartbeatMetadata } from './messages.ts';
import { resolveOptions, type HeartbeatOptions } from './options.ts';

/** The mutable state of a `HeartbeatMachine`, as plain data. @group Machine */
export interface HeartbeatState {
  /** When heartbeat number 0 was due; `-Infinity` before the first step. */
  startedAt: number;
  /** When the next heartbeat and the next check for a pause are due; `Infinity` when idle. */
  tickAt: number;
  /** When the application last reported progress. */
  progressAt: number;
  /** Arrival times before this time are unreliable, because this process was paused. */
  graceUntil: number;
  /** Whether the machine has already reported that `maxPeers` is reached. It is reset when a slot becomes free. */
  full?: boolean;
  /** Whether this process has announced that it is stopping. */
  left: boolean;
  load: number | null;
  metadata: HeartbeatMetadata | null;
  /** The peers that this process sends heartbeats to. */
  targets: NodeId[];
  peers: PeerState[];
  counters: HeartbeatCounters;
}

/**
 * A peer's state at its monitor. `awaited`: its first heartbeat has not arrived and is not yet late. `stopped`: it
 * announced that it is stopping.
 */
export type PeerCondition = 'awaited' | 'trusted' | 'suspected' | 'stopped';

/** The state of a watched peer. */
export interface PeerState {
  id: NodeId;
  condition: PeerCondition;
  /** Why the peer is suspected, if it is. */
  reason: SuspicionReason | null;
  run: string | null;
  /** The peer's most recent replaced runs, oldest first. */
  retired: RetiredRun[];
  /** The heartbeat interval that the peer announced in the first heartbeat of its run. */
  intervalMs: number;
  /** The sequence number of the first heartbeat of this run; -1 until it arrives. */
  first: number;
  /** The sequence number of the latest heartbeat of this run; -1 before the first. */
  last: number;
  /** How many heartbeats of this run have arrived. */
  heartbeats: number;
  /**
   * When heartbeat 0 would have arrived, judging by the last heartbeat; `-Infinity` if no arrival time was reliable.
   */
  origin: number;
  /** When the latest heartbeat arrived. */
  heardAt: number;
  sentAt: number;
  load: number | null;
  metadata: HeartbeatMetadata | null;
  /** When the peer will be suspected if its first heartbeat does not arrive. Unused after that heartbeat. */
  awaitedUntil: number;
  /**
   * The time from which the peer's silence counts, if this process was paused since the peer's last heartbeat;
   * otherwise `-Infinity`. It is the end of the first pause; each later pause adds its length minus one interval.
   */
  silentFrom?: number;
  /** When to suspect a peer whose connection was lost right after this process paused; otherwise `Infinity`. */
  lostUntil?: number;
  /** Whether the peer is watched only through `watchAll`. Such peers are forgotten some time after they are gone. */
  guest?: boolean;
  /** When the peer became suspected or stopped; `Infinity` if it is neither. */
  goneAt?: number;
  /**
   * @internal Whether a pause or a busy link has disturbed arrival times, so that the detector must not learn from
   * them.
   */
  disturbed?: boolean;
  /** @internal The sequence number of the latest heartbeat, if it was ignored as early; otherwise `null`. */
  earlySequence?: number | null;
  /** When the peer is checked next, at the latest when it is due to be suspected; `Infinity` for never. */
  lookAt: number;
  /** The state of the peer's failure detector; `null` if there is none. */
  detector: readonly number[] | null;
}

/** A run that was replaced by another, or announced that it is stopping. */
export interface RetiredRun {
  readonly run: string;
  /**
   * A heartbeat with a sequence number above this value shows that the retired run is still alive. Either that
   * heartbeat was sent long after the run was retired, or the run was replaced by an older run. `Infinity` if no
   * heartbeat can show that the run is alive.
   */
  readonly lastDue: number;
}

/** The counters of a `HeartbeatMachine` since it started. */
export interface HeartbeatCounters {
  /** Heartbeats sent, to all peers together. */
  sent: number;
  /** How often heartbeats were withheld because of `progressTimeoutMs`. */
  withheld: number;
  /** Heartbeats received from watched peers, and not dropped for a reason that another counter covers. */
  received: number;
  /** Heartbeats that were out of order, duplicated, or received after their run announced its stop. */
  stale: number;
  /** Heartbeats ignored because, by their sequence number, they were early by over a minute and over two intervals. */
  early: number;
  /** Messages from runs that have been replaced. */
  retired: number;
  /** Messages from a run older than the peer's current, trusted run. */
  older: number;
  /** Messages whose `run` is not a gpid. */
  badRuns: number;
  /** Messages from peers that are not watched. */
  unwatched: number;
  /** How often a peer was not added because of `maxPeers`. */
  refused: number;
  /** How often this process was paused. */
  pauses: number;
}

/** Returns the initial state of a heartbeat machine. @throws InvalidOptionError @group Machine */
export function initialState(options: WithGpidOrText<HeartbeatOptions>): HeartbeatState {
  resolveOptions(options);
  return {
    startedAt: -Infinity,
    tickAt: Infinity,
    progressAt: -Infinity,
    graceUntil: -Infinity,
    full: false,
    left: false,
    load: null,
    metadata: null,
    targets: [],
    peers: [],
    counters: {
      sent: 0,
      withheld: 0,
      received: 0,
      stale: 0,
      early: 0,
      retired: 0,
      older: 0,
      badRuns: 0,
      unwatched: 0,
      refused: 0,
      pauses: 0,
    },
  };
}

/** Restores the infinite times of a state that went through JSON, which writes them as `null`. */
export function withInfinities(state: HeartbeatState): HeartbeatState {
  return {
    ...state,
    startedAt: state.startedAt ?? -Infinity,
    tickAt: state.tickAt ?? Infinity,
    progressAt: state.progressAt ?? -Infinity,
    graceUntil: state.graceUntil ?? -Infinity,
    peers: state.peers.map((peer) => ({
      ...peer,
      retired: peer.retired.map(({ run, lastDue }) => ({ run, lastDue: lastDue ?? Infinity })),
      origin: peer.origin ?? -Infinity,
      heardAt: peer.heardAt ?? -Infinity,
      sentAt: peer.sentAt ?? -Infinity,
      silentFrom: peer.silentFrom ?? -Infinity,
      lostUntil: peer.lostUntil ?? Infinity,
      goneAt: peer.goneAt ?? Infinity,
      lookAt: peer.lookAt ?? Infinity,
    })),
  };
}
