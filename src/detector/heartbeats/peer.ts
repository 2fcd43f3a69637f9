/**
 * The state that a heartbeat monitor keeps for one peer, and the rules for telling a fresh heartbeat from a duplicate,
 * a restart, or a late message of an earlier incarnation of the peer's process.
 */
import { MalformedError } from '../../core/errors.ts';
import type { NodeId } from '../../core/node-id.ts';
import { parseGpidFields } from '../../id/gpid.ts';
import type { FailureDetector } from '../failure-detector.ts';
import type { SuspicionReason } from './commands.ts';
import { MAX_SKEW_MS, type Heartbeat, type HeartbeatMetadata, type Stopping } from './messages.ts';
import type { PeerCondition, PeerState, RetiredRun } from './state.ts';

/** How many previous incarnations are remembered, to recognise their late messages. */
const MAX_RETIRED = 4;
/**
 * If a suspected peer's heartbeat is more than this many intervals late, the detector does not learn from its delay.
 */
const OUTLIER_INTERVALS = 3;

const NO_RUNS: readonly RetiredRun[] = [];

/**
 * A watched peer: its current incarnation (`run`), its sequence numbers and its failure detector. {@link PeerState}
 * describes most fields.
 */
export class Peer {
  readonly id: NodeId;
  /** When the monitor checks the peer's deadline next; `Infinity` for never. */
  checkAt = Infinity;
  condition: PeerCondition = 'awaited';
  reason: SuspicionReason | null = null;
  run: string | null = null;
  detector: FailureDetector | null = null;
  /** The deadline for the first heartbeat. */
  awaitedUntil: number;
  intervalMs = 0;
  /** The first sequence number received from this incarnation; `last` is the latest. */
  first = -1;
  last = -1;
  heartbeats = 0;
  /** When the latest heartbeat arrived. */
  lastHeartbeatAt = -Infinity;
  sentAt = -Infinity;
  load: number | null = null;
  metadata: HeartbeatMetadata | null = null;
  /** The adjusted start of the peer's silence, if the monitor was paused since the last heartbeat. */
  silentFrom = -Infinity;
  /** The deadline for reconnecting, if the connection was lost right after the monitor was paused. */
  lostUntil = Infinity;
  /** Whether the peer is watched only because of the option `watchAll`. */
  guest = false;
  /** When the peer became suspected or stopped; `Infinity` if it is neither. */
  downSince = Infinity;
  /**
   * Whether a pause or a busy connection has distorted arrival times, so that the detector must not learn from them.
   */
  hasUnreliableTiming = false;
  /** The sequence number of the latest heartbeat, if it was ignored for arriving implausibly early. */
  earlySequence: number | null = null;
  /** Whether the peer's other messages count as signs of life. Like `messageCount`, it is not saved. */
  announcesSilence = false;
  /** The transport's count of the peer's messages at the last check; `null` until a heartbeat is overdue. */
  messageCount: number | null = null;
  /** The peer's most recent incarnations that have ended. */
  retired = NO_RUNS;
  /** When heartbeat 0 would have arrived, extrapolated from the latest heartbeat. */
  #origin = -Infinity;

  constructor(id: NodeId, awaitedUntil: number) {
    this.id = id;
    this.awaitedUntil = awaitedUntil;
  }

  /** Restores a peer from a saved state. Stored format: some fields have other names there, and some may be absent. */
  static from(state: PeerState, detector: FailureDetector | null): Peer {
    const { id, awaitedUntil, origin, heardAt, goneAt, disturbed, lookAt: _lookAt, detector: saved, ...rest } = state;
    const peer = Object.assign(new Peer(id, awaitedUntil), rest);
    peer.#origin = origin;
    peer.lastHeartbeatAt = heardAt;
    peer.downSince = goneAt ?? Infinity;
    peer.hasUnreliableTiming = disturbed ?? false;
    peer.detector = detector;
    if (saved !== null) detector?.restore(saved);
    return peer;
  }

  state(): PeerState {
    return {
      id: this.id,
      condition: this.condition,
      reason: this.reason,
      run: this.run,
      retired: [...this.retired],
      intervalMs: this.intervalMs,
      first: this.first,
      last: this.last,
      heartbeats: this.heartbeats,
      origin: this.#origin,
      heardAt: this.lastHeartbeatAt,
      sentAt: this.sentAt,
      load: this.load,
      metadata: this.metadata,
      awaitedUntil: this.awaitedUntil,
      silentFrom: this.silentFrom,
      lostUntil: this.lostUntil,
      guest: this.guest,
      goneAt: this.downSince,
      disturbed: this.hasUnreliableTiming,
      earlySequence: this.earlySequence,
      lookAt: this.checkAt,
      detector: this.detector?.state() ?? null,
    };
  }

  get trusted(): boolean {
    return this.condition === 'trusted';
  }

  /** When the peer will be suspected, unless a heartbeat arrives first. */
  get deadline(): number {
    return Math.min(this.lostUntil, this.condition === 'awaited' ? this.awaitedUntil : this.detector!.deadline());
  }

  /**
   * Allows for a pause of the monitor. The first pause after a heartbeat restarts the timeout. Later ones only extend
   * it by `ms`, so that repeated pauses cannot hide a dead peer for ever.
   */
  allowForPause(now: number, ms: number, firstHeartbeatMs: number): void {
    if (!this.trusted && this.condition !== 'awaited') return;
    this.silentFrom = this.silentFrom === -Infinity ? now : Math.min(now, this.silentFrom + ms);
    this.lostUntil += ms;
    if (this.trusted) this.detector!.expectFrom(this.silentFrom);
    else this.awaitedUntil = this.silentFrom + firstHeartbeatMs;
  }

  /**
   * Records that the current incarnation has ended, so that its late heartbeats are recognised. `isCertain` is false if
   * it may still be alive, because the incarnation that replaces it has no later start time.
   */
  retire(now: number, isCertain: boolean): void {
    if (this.run === null || this.retired.some(({ run }) => run === this.run)) return;
    // The highest sequence number that the incarnation can have sent; Infinity if it sent no heartbeat.
    const lastDue = isCertain
      ? this.last + Math.ceil((now - this.lastHeartbeatAt + MAX_SKEW_MS) / this.intervalMs)
      : -1;
    this.retired = [...this.retired.slice(1 - MAX_RETIRED), { run: this.run, lastDue }];
    this.detector = null;
  }

  /** Switches to a new or revived incarnation, and resets the heartbeat history. */
  startIncarnation(run: string): void {
    if (this.retired.length > 0) this.retired = this.retired.filter((retired) => retired.run !== run);
    this.run = run;
    this.detector = null;
    this.first = this.last = -1;
    this.heartbeats = 0;
    this.lastHeartbeatAt = this.sentAt = -Infinity;
    this.load = null;
    this.metadata = null;
  }

  /**
   * Classifies a heartbeat by its sequence number: `next` if it is new, `stale` if it is old or a duplicate, `early` if
   * the number is implausibly high, and `renumbered` if tracking should restart from it. Not for the first heartbeat of
   * an incarnation.
   */
  classify({ sequence, sentAt, offsetMs }: Heartbeat, now: number): 'next' | 'stale' | 'early' | 'renumbered' {
    const { intervalMs, last, trusted } = this;
    const maxSkewMs = Math.max(MAX_SKEW_MS, 2 * intervalMs);
    if (sequence > last) {
      if (-this.#delayOf(sequence, now) <= maxSkewMs) return 'next';
      // Consecutive early heartbeats mean that this machine was suspended, together with its clock.
      return trusted && sequence - 1 !== this.earlySequence ? 'early' : 'renumbered';
    }
    if (sequence === last && offsetMs !== undefined && sentAt > this.sentAt) return 'next';
    // A bogus high sequence number would block all real ones. So once the peer is suspected, accept much lower numbers
    // again.
    return trusted || (last - sequence) * intervalMs <= maxSkewMs ? 'stale' : 'renumbered';
  }

  /**
   * Updates `hasUnreliableTiming` for a new heartbeat. The flag is cleared once two heartbeats arrive with normal
   * spacing.
   *
   * Returns whether the peer's schedule has shifted permanently, for example because the peer was suspended. The caller
   * must then replace the detector, whose history no longer applies.
   */
  trackSchedule({ sequence, offsetMs }: Heartbeat, now: number): boolean {
    const { intervalMs } = this;
    const delayMs = this.#origin === -Infinity ? 0 : this.#delayOf(sequence, now) - (offsetMs ?? 0);
    if (!this.trusted && delayMs > OUTLIER_INTERVALS * intervalMs) {
      this.hasUnreliableTiming = true;
      return false;
    }
    // The previous heartbeat came too late to clear the suspicion, and this heartbeat is equally late. So the schedule
    // has shifted.
    if (this.lastHeartbeatAt > this.downSince && Math.abs(delayMs) <= intervalMs / 2) return true;
    if (!this.hasUnreliableTiming || offsetMs !== undefined) return false;
    this.hasUnreliableTiming =
      Math.abs(now - this.lastHeartbeatAt - (sequence - this.last) * intervalMs) > intervalMs / 2;
    return !this.hasUnreliableTiming && Math.abs(delayMs) > intervalMs / 2;
  }

  /** How much later a heartbeat arrives than the last timely heartbeat implies. */
  #delayOf(sequence: number, now: number): number {
    return now - (this.#origin + sequence * this.intervalMs);
  }

  /** Restarts sequence tracking at this heartbeat, with a new detector. */
  resetSequence({ sequence, intervalMs }: Heartbeat, detector: FailureDetector): void {
    this.detector = detector;
    this.intervalMs = intervalMs;
    this.first = sequence;
    this.last = -1;
    this.hasUnreliableTiming = false;
    this.heartbeats = 0;
    this.#origin = -Infinity;
  }

  /** Records a heartbeat. @param isTimely - false if a pause of this process may have delayed it */
  recordHeartbeat({ sequence, sentAt, load, metadata, offsetMs }: Heartbeat, now: number, isTimely: boolean): void {
    if (isTimely && !this.hasUnreliableTiming && offsetMs === undefined) {
      this.detector!.heartbeat(now, sequence);
      this.#origin = now - sequence * this.intervalMs;
    } else {
      this.detector!.expectFrom(now);
    }
    this.silentFrom = -Infinity;
    this.lostUntil = Infinity;
    this.earlySequence = this.messageCount = null;
    if (sequence !== this.last) this.heartbeats++;
    this.last = sequence;
    this.lastHeartbeatAt = now;
    this.sentAt = sentAt;
    this.load = load ?? null;
    this.metadata = metadata ?? null;
  }
}

/** The current state of a watched peer. */
export interface HeartbeatPeer {
  readonly id: NodeId;
  readonly condition: PeerCondition;
  /** Why the peer is suspected; `null` if it is not. */
  readonly reason: SuspicionReason | null;
  /** The gpid of the peer's run, as a string; `null` before its first message. */
  readonly run: string | null;
  /** How strongly the detector suspects the peer; 0 before the first heartbeat of the run. */
  readonly suspicion: number;
  /** The suspicion level at which the peer is suspected; `null` before the first heartbeat of the run. */
  readonly threshold: number | null;
  /** The load in its last heartbeat; `null` if it reported none. */
  readonly load: number | null;
  readonly metadata: HeartbeatMetadata | null;
  /** The heartbeat interval that the peer announces; `null` before the first heartbeat. */
  readonly intervalMs: number | null;
  /** How many heartbeats of this run have arrived. */
  readonly heartbeats: number;
  /**
   * The approximate number of heartbeats of this run that were lost or never sent, from gaps in the sequence numbers.
   */
  readonly lost: number;
  /** The number of the last heartbeat; `null` before the first. */
  readonly lastSequence: number | null;
  /** When the last heartbeat was sent, by the peer's own monotonic clock; `null` before the first. */
  readonly lastSentAt: number | null;
  /** The time since the last heartbeat arrived, in milliseconds; `Infinity` before the first. */
  readonly silentMs: number;
}

export function statusOf(peer: Peer, now: number): HeartbeatPeer {
  const { id, condition, reason, run, detector, load, metadata, heartbeats, first, last } = peer;
  const hasHeartbeat = heartbeats > 0;
  return {
    id,
    condition,
    reason,
    run,
    suspicion: detector?.suspicion(now) ?? 0,
    threshold: detector?.threshold ?? null,
    load,
    metadata: metadata && { ...metadata },
    intervalMs: hasHeartbeat ? peer.intervalMs : null,
    heartbeats,
    lost: hasHeartbeat ? last - first + 1 - heartbeats : 0,
    lastSequence: hasHeartbeat ? last : null,
    lastSentAt: hasHeartbeat ? peer.sentAt : null,
    silentMs: now - peer.lastHeartbeatAt,
  };
}

/**
 * `current`: the message belongs to the peer's current incarnation. `begins`: it starts a new incarnation. With any
 * other value, the message is dropped, and the counter of that name in `HeartbeatCounters` is incremented.
 */
type IncarnationVerdict = 'current' | 'begins' | 'badRuns' | 'older' | 'retired' | 'stale';

/** Classifies a message by comparing its incarnation with the known incarnations of its sender. */
export function classifyIncarnation(
  peer: Pick<Peer, 'condition' | 'run' | 'retired'>,
  message: Pick<Heartbeat | Stopping, 'type' | 'run'> & { readonly sequence?: number },
): IncarnationVerdict {
  const { run } = message;
  if (run === peer.run && peer.condition !== 'stopped') return 'current';
  const startedAt = startTimeOf(run);
  if (startedAt === null) return 'badRuns';
  if (peer.run === null) return 'begins';
  const isTrusted = peer.condition === 'trusted';
  const retired = peer.retired.find((entry) => entry.run === run);
  // An earlier start time means a late message from an old incarnation, or a restart after the clock was set back.
  if (retired === undefined) return isTrusted && startedAt <= startTimeOf(peer.run)! ? 'older' : 'begins';
  // An incarnation that was believed to have ended is alive after all, if its sequence number is higher than any that
  // it could have sent by then.
  if (!isTrusted && message.type === 'beat' && message.sequence! > retired.lastDue) return 'begins';
  return run === peer.run ? 'stale' : 'retired';
}

/** When an incarnation started, by its own clock; `null` if `run` is not a gpid. */
export function startTimeOf(run: string): number | null {
  try {
    return parseGpidFields(run).startTimeUs;
  } catch (error) {
    if (error instanceof MalformedError) return null;
    throw error;
  }
}
