/**
 * The receiving half of the heartbeat machine. Each watched peer has a failure detector that computes a deadline for
 * its next heartbeat, and the peer is suspected when that deadline passes.
 */
import { EventQueue } from '../../core/collections/event-queue.ts';
import { LinkedMap } from '../../core/collections/linked-map.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { MachineContext, SuspicionReason } from './commands.ts';
import type { Heartbeat, Stopping } from './messages.ts';
import type { ResolvedHeartbeatOptions } from './options.ts';
import { classifyIncarnation, Peer, startTimeOf } from './peer.ts';
import type { HeartbeatCounters, HeartbeatState, PeerCondition, PeerState } from './state.ts';

/**
 * The checks within one tick share a timer. This is the number of ticks per heartbeat interval. A peer is suspected at most one tick after its
 * deadline.
 */
const TICKS_PER_INTERVAL = 64;
/** The ticks are shortened for a peer with a short heartbeat interval, down to this minimum. */
const MIN_PEER_TICK_MS = 16;
/**
 * While a peer's first heartbeat is outstanding, the peer is checked this many times within `firstHeartbeatMs`. Each
 * check before the deadline asks it for a heartbeat.
 */
const CHECKS_WHILE_AWAITED = 4;
/**
 * On a busy connection, a peer's other messages count as proof of life in place of its delayed heartbeats. That lasts
 * for at most this time or `MAX_BUSY_INTERVALS` intervals, whichever is longer. The limit is needed because a full send
 * queue may drop the peer's announcement that it has stopped its heartbeats.
 */
const MAX_BUSY_MS = 600_000;
const MAX_BUSY_INTERVALS = 100;
/**
 * How long a guest is remembered after it is suspected or stops: a day, as in HashiCorp's Serf. A guest is a peer that
 * was added automatically by the option `watchAll`, rather than by `watch`.
 */
const GUEST_RETENTION_MS = 86_400_000;

/**
 * Watches the heartbeats of peers, and reports suspicions, restarts and stops. A "run" is one incarnation of a peer. A
 * run that has ended is "retired", so that its late messages are recognised.
 */
export class Monitor {
  readonly #options: ResolvedHeartbeatOptions;
  readonly #counters: HeartbeatCounters;
  readonly #context: MachineContext;
  /**
   * All watched peers. A guest is moved to the end when it is suspected or stops, so that a restored monitor can
   * rebuild the order of `#departedGuests`.
   */
  readonly #peers = new Map<NodeId, Peer>();
  /** Guests that are suspected or stopped, in eviction order: oldest first. */
  readonly #departedGuests = new LinkedMap<NodeId, Peer>();
  #tickMs: number;
  /** The checks of deadlines. An entry is obsolete unless its time is the peer's `checkAt`; the first never is. */
  readonly #checks = new EventQueue<Peer>();
  /**
   * The end of the grace period after this process was paused. Until then, arrival times and disconnects are not
   * trusted.
   */
  graceUntil: number;
  /** Whether reaching `maxPeers` was already reported. */
  hasReportedFull: boolean;
  /**
   * How late this process's timer fired, if the delay was too short for a `paused` event. Peers whose heartbeat
   * interval is shorter than this delay still get their deadlines extended.
   */
  shortPauseMs = 0;

  constructor(options: ResolvedHeartbeatOptions, state: HeartbeatState, context: MachineContext) {
    this.#options = options;
    this.#counters = state.counters;
    this.#context = context;
    this.graceUntil = state.graceUntil;
    this.hasReportedFull = state.full ?? false;
    this.#tickMs = Math.ceil(options.intervalMs / TICKS_PER_INTERVAL);
    this.#refineTick(options.firstHeartbeatMs);
    for (const peer of state.peers) this.#restore(peer);
  }

  /** When the next deadline check is due; `Infinity` for never. */
  get wakeAt(): number {
    const { nextAt } = this.#checks;
    const at = Math.ceil(nextAt / this.#tickMs) * this.#tickMs;
    return at < nextAt ? at + this.#tickMs : at; // the quotient may have been rounded down
  }

  get size(): number {
    return this.#peers.size;
  }

  get peers(): Iterable<Peer> {
    return this.#peers.values();
  }

  peer(id: NodeId): Peer | undefined {
    return this.#peers.get(id);
  }

  state(): PeerState[] {
    return Array.from(this.#peers.values(), (peer) => peer.state());
  }

  watch(id: NodeId, now: number): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) {
      peer.guest = false;
      this.#departedGuests.delete(id);
    } else if (this.#ensureCapacity()) {
      this.#add(id, false, now);
      this.#context.send(id, 'request');
    } else {
      this.#refuse(id);
    }
  }

  unwatch(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    this.#setCheck(peer, Infinity);
    this.#peers.delete(id);
    this.#departedGuests.delete(id);
    this.hasReportedFull = false;
  }

  receive(from: NodeId, message: Heartbeat | Stopping, now: number): void {
    const peer = this.#peers.get(from) ?? this.#admitGuest(from, message, now);
    if (peer === undefined) return;
    peer.announcesSilence = false; // a rejected message must not count as a sign of life
    const verdict = classifyIncarnation(peer, message);
    if (verdict === 'begins') this.#startIncarnation(peer, message.run, now);
    else if (verdict !== 'current') return void this.#counters[verdict]++;
    if (message.type === 'beat') this.#onHeartbeat(peer, message, now);
    else this.#onStopping(peer, message.run, now);
  }

  /** Stops taking a peer's other messages as signs of life, until its next heartbeat. */
  recordSilence(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.announcesSilence = false;
  }

  /** Handles the loss of the connection to a peer. */
  disconnected(id: NodeId, now: number): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.announcesSilence = false;
    if (peer?.trusted !== true || !this.#options.suspectOnDisconnect) return;
    if (now >= this.graceUntil) return this.#suspect(peer, 'disconnected', now);
    // A pause of this process may have broken the connection, so suspect the peer only if it has not reconnected by
    // `lostUntil`.
    peer.lostUntil = this.graceUntil;
    this.#scheduleCheck(peer, peer.lostUntil, now);
  }

  /** Handles a new connection to a peer, which cancels any pending suspicion for a disconnect. */
  connected(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.lostUntil = Infinity;
  }

  /**
   * Called after this process was paused for `ms` milliseconds, as by garbage collection. It could not receive
   * heartbeats then, so the deadlines of all peers are extended.
   */
  resume(now: number, ms: number): void {
    const { intervalMs, firstHeartbeatMs } = this.#options;
    this.graceUntil = now + intervalMs;
    for (const peer of this.#peers.values()) {
      // One interval of the pause still counts as silence, so that repeated pauses cannot hide a dead peer.
      const silenceMs = peer.trusted ? Math.min(intervalMs, peer.intervalMs) : intervalMs;
      peer.allowForPause(now, Math.max(0, ms - silenceMs), firstHeartbeatMs);
    }
  }

  /** Suspects the late peers. Call it after all received messages are processed. O(log peers) for each peer that is due. */
  expire(now: number): void {
    while (now - (this.#departedGuests.first?.downSince ?? Infinity) >= GUEST_RETENTION_MS)
      this.unwatch(this.#departedGuests.first!.id);
    if (this.#checks.nextAt > now || this.wakeAt > now) return;
    const due: Peer[] = [];
    while (this.wakeAt <= now) {
      const peer = this.#checks.next!;
      due.push(peer);
      this.#setCheck(peer, Infinity);
    }
    const late: { readonly peer: Peer; readonly deadline: number }[] = [];
    const awaited: NodeId[] = [];
    for (const peer of due) {
      this.#allowForShortPause(peer, now);
      this.#allowForBusyLink(peer, now);
      const { deadline } = peer;
      if (peer.condition === 'awaited' && deadline > now) awaited.push(peer.id);
      if (deadline <= now) late.push({ peer, deadline });
      else this.#scheduleCheck(peer, deadline, now);
    }
    // Sort for determinism: a restored machine's queue has a different order.
    for (const id of awaited.sort()) this.#context.send(id, 'request');
    late.sort((a, b) => a.deadline - b.deadline || (a.peer.id < b.peer.id ? -1 : 1));
    for (const { peer } of late) this.#suspect(peer, peer.lostUntil <= now ? 'disconnected' : 'silence', now);
  }

  #allowForShortPause(peer: Peer, now: number): void {
    if (!peer.trusted || this.shortPauseMs <= peer.intervalMs) return;
    peer.allowForPause(now, this.shortPauseMs - peer.intervalMs, this.#options.firstHeartbeatMs);
    peer.hasUnreliableTiming = true;
  }

  /** Restarts a peer's timeout if other messages have arrived from it since its heartbeat became overdue. */
  #allowForBusyLink(peer: Peer, now: number): void {
    if (!peer.announcesSilence || !peer.trusted || now < overdueAt(peer, peer.deadline)) return;
    if (now - peer.lastHeartbeatAt > Math.max(MAX_BUSY_MS, MAX_BUSY_INTERVALS * peer.intervalMs)) return;
    const before = peer.messageCount;
    peer.messageCount = this.#context.link.receivedFrom(peer.id, now);
    if (before === null || peer.messageCount <= before) return;
    peer.detector!.expectFrom(now);
    peer.silentFrom = -Infinity;
    peer.hasUnreliableTiming = true;
  }

  /** Makes the checks precise enough for a wait of this length, such as the interval of a peer. */
  #refineTick(intervalMs: number): void {
    const tickMs = Math.max(MIN_PEER_TICK_MS, Math.ceil(intervalMs / TICKS_PER_INTERVAL));
    if (2 * tickMs <= this.#tickMs) this.#tickMs = tickMs;
  }

  #admitGuest(id: NodeId, message: Heartbeat | Stopping, now: number): Peer | undefined {
    if (!this.#options.watchAll || message.type !== 'beat') this.#counters.unwatched++;
    else if (startTimeOf(message.run) === null) this.#counters.badRuns++;
    else if (this.#ensureCapacity()) return this.#add(id, true, now);
    else if (this.hasReportedFull) this.#counters.refused++;
    else this.#refuse(id);
    return undefined;
  }

  /** Returns whether another peer fits. At `maxPeers`, it first tries to evict the oldest departed guest. */
  #ensureCapacity(): boolean {
    if (this.#peers.size < this.#options.maxPeers) return true;
    const { first } = this.#departedGuests;
    if (first !== undefined) this.unwatch(first.id);
    return first !== undefined;
  }

  #refuse(id: NodeId): void {
    this.hasReportedFull = true;
    this.#counters.refused++;
    this.#context.emit({ type: 'refused', peer: id, limit: this.#options.maxPeers });
  }

  #add(id: NodeId, guest: boolean, now: number): Peer {
    const peer = new Peer(id, now + this.#options.firstHeartbeatMs);
    peer.guest = guest;
    this.#register(peer);
    this.#scheduleCheck(peer, peer.awaitedUntil, now);
    return peer;
  }

  #restore(state: PeerState): void {
    const { id, intervalMs, lookAt: nextCheckAt, detector } = state;
    const peer = Peer.from(state, detector && this.#options.detector(id, intervalMs));
    this.#register(peer);
    this.#setCheck(peer, nextCheckAt);
    if (intervalMs > 0) this.#refineTick(intervalMs);
  }

  #register(peer: Peer): void {
    this.#peers.set(peer.id, peer);
    if (peer.guest && peer.downSince < Infinity) this.#departedGuests.set(peer.id, peer);
  }

  #setCondition(peer: Peer, condition: PeerCondition, reason: SuspicionReason | null, now: number): void {
    peer.condition = condition;
    peer.reason = reason;
    const isGone = condition === 'suspected' || condition === 'stopped';
    const wasGone = peer.downSince < Infinity;
    if (isGone === wasGone) return;
    peer.downSince = isGone ? now : Infinity;
    this.#departedGuests.delete(peer.id);
    if (!isGone || !peer.guest) return;
    // Move the departed guest to the end of `#peers`, and add it to `#departedGuests`.
    this.#peers.delete(peer.id);
    this.#register(peer);
  }

  /** Starts tracking a new incarnation of a peer, or revives one that was presumed dead. A peer that was down stays down until its heartbeat is handled. */
  #startIncarnation(peer: Peer, run: string, now: number): void {
    const previous = peer.run;
    const isRestart = previous !== null && previous !== run;
    if (isRestart) peer.retire(now, startTimeOf(run)! > startTimeOf(previous)!);
    peer.startIncarnation(run);
    if (isRestart) this.#context.emit({ type: 'restarted', peer: peer.id, run, previous });
  }

  #onHeartbeat(peer: Peer, beat: Heartbeat, now: number): void {
    const verdict = peer.detector === null ? 'renumbered' : peer.classify(beat, now);
    if (verdict === 'early') peer.earlySequence = beat.sequence;
    else peer.announcesSilence = beat.announcesSilence === true && beat.sequence >= peer.last;
    if (verdict === 'stale' || verdict === 'early') return void this.#counters[verdict]++;
    if (verdict === 'renumbered') {
      peer.resetSequence(beat, this.#options.detector(peer.id, beat.intervalMs));
      this.#refineTick(beat.intervalMs);
    } else if (this.shortPauseMs > peer.intervalMs) {
      peer.hasUnreliableTiming = true;
    } else if (peer.trackSchedule(beat, now)) {
      peer.detector = this.#options.detector(peer.id, peer.intervalMs);
    }
    this.#counters.received++;
    peer.recordHeartbeat(beat, now, now >= this.graceUntil);
    const deadline = peer.detector!.deadline();
    if (!peer.trusted) {
      if (deadline <= now) return; // this heartbeat is so late that the next one is already overdue
      this.#setCondition(peer, 'trusted', null, now);
      this.#context.emit({ type: 'trusted', peer: peer.id, run: beat.run });
    }
    this.#scheduleCheck(peer, deadline, now);
  }

  #onStopping(peer: Peer, run: string, now: number): void {
    peer.retire(now, true);
    this.#setCondition(peer, 'stopped', null, now);
    this.#setCheck(peer, Infinity);
    this.#context.emit({ type: 'stopped', peer: peer.id, run });
  }

  #suspect(peer: Peer, reason: SuspicionReason, now: number): void {
    this.#setCondition(peer, 'suspected', reason, now);
    this.#setCheck(peer, Infinity);
    this.#context.emit({ type: 'suspected', peer: peer.id, run: peer.run, reason });
  }

  /**
   * Schedules a peer's deadline check, but never postpones one. An early check reschedules itself, so heartbeats rarely
   * touch the queue.
   */
  #scheduleCheck(peer: Peer, deadline: number, now: number): void {
    const at = Math.min(deadline, this.#earlyCheckAt(peer, deadline, now));
    if (at < peer.checkAt) this.#setCheck(peer, Math.max(at, now));
  }

  /** Moves a peer's check, or cancels it for `Infinity`. The queue cannot delete, so the old entry becomes obsolete. */
  #setCheck(peer: Peer, at: number): void {
    if (at === peer.checkAt) return;
    const checks = this.#checks;
    peer.checkAt = at;
    if (at < Infinity) checks.add(at, peer);
    while (checks.size > 0 && checks.next!.checkAt !== checks.nextAt) checks.take();
    if (checks.size > 2 * this.#peers.size) checks.retain(({ checkAt }, time) => checkAt === time);
  }

  /**
   * Returns when to check a peer ahead of its deadline, or `Infinity`. An early check can request a first heartbeat,
   * sample the peer's message count, or detect a short pause of this process.
   */
  #earlyCheckAt(peer: Peer, deadline: number, now: number): number {
    const { firstHeartbeatMs, intervalMs } = this.#options;
    if (!peer.trusted) return now + firstHeartbeatMs / CHECKS_WHILE_AWAITED;
    if (!peer.announcesSilence && peer.intervalMs >= intervalMs) return Infinity;
    const at = overdueAt(peer, deadline);
    return at > now ? at : now + peer.intervalMs;
  }
}

/** When a peer's next heartbeat is overdue: an interval after it is expected, or halfway from then to the deadline. */
function overdueAt({ lastHeartbeatAt, intervalMs }: Peer, deadline: number): number {
  const expectedAt = lastHeartbeatAt + intervalMs;
  return Math.min(expectedAt + intervalMs, (expectedAt + deadline) / 2);
}
