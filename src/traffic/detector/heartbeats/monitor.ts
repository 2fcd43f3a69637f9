import { LinkedMap } from '../../../base/collections/linked-map.js';
import type { NodeId } from '../../../base/core/node-id.js';
import type { HeartbeatOutput, SuspicionReason } from './commands.js';
import { DeadlineQueue } from './deadline-queue.js';
import type { Heartbeat, HeartbeatMessage } from './messages.js';
import type { ResolvedHeartbeatOptions } from './options.js';
import { judgeRun, Peer, startOf } from './peer.js';
import type { HeartbeatCounters, HeartbeatState, PeerCondition, PeerState } from './state.js';

/** The resolution of the queue. A suspicion comes at most one tick late. */
const TICKS_PER_INTERVAL = 64;
/** How long a guest (a peer watched only through `watchAll`) is remembered after it is gone: a day, as in serf. */
const REMEMBERED_MS = 86_400_000;

/** Watches the heartbeats of peers, and reports suspicions, restarts and stops. */
export class Monitor {
  readonly #options: ResolvedHeartbeatOptions;
  readonly #counters: HeartbeatCounters;
  readonly #tell: (output: HeartbeatOutput) => void;
  /** A guest moves to the end when it is gone, so that a restored monitor can rebuild the order of `#gone`. */
  readonly #peers = new Map<NodeId, Peer>();
  /** Guests that are suspected or stopped, in eviction order: oldest first. */
  readonly #gone = new LinkedMap<NodeId, Peer>();
  readonly #queue: DeadlineQueue;
  /** The peers by their index in the deadline queue. */
  readonly #byIndex: (Peer | undefined)[] = [];
  readonly #freeIndexes: number[] = [];
  graceUntil: number;
  /** Whether reaching `maxPeers` was already reported. */
  full: boolean;

  constructor(options: ResolvedHeartbeatOptions, state: HeartbeatState, tell: (output: HeartbeatOutput) => void) {
    this.#options = options;
    this.#counters = state.counters;
    this.#tell = tell;
    this.graceUntil = state.graceUntil;
    this.full = state.full ?? false;
    this.#queue = new DeadlineQueue(Math.max(1, Math.ceil(options.intervalMs / TICKS_PER_INTERVAL)));
    for (const peer of state.peers) this.#restore(peer);
  }

  /** When the next deadline check is due; `Infinity` for never. */
  get wakeAt(): number {
    return this.#queue.nextAt;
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
    return Array.from(this.#peers.values(), (peer) => peer.state(this.#queue.deadline(peer.index)));
  }

  watch(id: NodeId, now: number): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) {
      peer.guest = false;
      this.#gone.delete(id);
    } else if (this.#makeRoom()) {
      this.#add(id, false, now);
    } else {
      this.#refuse(id);
    }
  }

  unwatch(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer === undefined) return;
    this.#queue.set(peer.index, Infinity);
    this.#byIndex[peer.index] = undefined;
    this.#freeIndexes.push(peer.index);
    this.#peers.delete(id);
    this.#gone.delete(id);
    this.full = false;
  }

  receive(from: NodeId, message: HeartbeatMessage, now: number): void {
    const peer = this.#peers.get(from) ?? this.#welcome(from, message, now);
    if (peer === undefined) return;
    const verdict = judgeRun(peer, message);
    if (verdict === 'begins') this.#begin(peer, message.run, now);
    else if (verdict !== 'current') return void this.#counters[verdict]++;
    if (message.type === 'beat') this.#beat(peer, message, now);
    else this.#stopping(peer, message.run, now);
  }

  /** Handles the loss of the connection to a peer. */
  disconnected(id: NodeId, now: number): void {
    const peer = this.#peers.get(id);
    if (peer?.trusted !== true || !this.#options.suspectOnDisconnect) return;
    if (now >= this.graceUntil) return this.#suspect(peer, 'disconnected', now);
    // A pause of this process may have broken the connection, so give the peer time to reconnect.
    peer.lostUntil = this.graceUntil;
    this.#lookAt(peer, peer.lostUntil, now);
  }

  /** Handles a new connection to a peer, which cancels any pending suspicion for a disconnect. */
  connected(id: NodeId): void {
    const peer = this.#peers.get(id);
    if (peer !== undefined) peer.lostUntil = Infinity;
  }

  /** Handles the end of a pause of this process. No peer is blamed for that silence. */
  resume(now: number, ms: number): void {
    const { intervalMs, firstHeartbeatMs } = this.#options;
    this.graceUntil = now + intervalMs;
    for (const peer of this.#peers.values()) peer.excuse(now, Math.max(0, ms - intervalMs), firstHeartbeatMs);
  }

  /** Suspects the late peers. Call it after all received messages are processed. O(1) for each peer that is due. */
  expire(now: number): void {
    while (now - (this.#gone.first?.goneAt ?? Infinity) >= REMEMBERED_MS) this.unwatch(this.#gone.first!.id);
    if (this.#queue.nextAt > now) return;
    const late: { readonly peer: Peer; readonly deadline: number }[] = [];
    for (const index of this.#queue.take(now)) {
      const peer = this.#byIndex[index]!;
      const { deadline } = peer;
      if (deadline <= now) late.push({ peer, deadline });
      else this.#lookAt(peer, deadline, now);
    }
    // Sort for determinism: a restored machine's queue has a different order.
    late.sort((a, b) => a.deadline - b.deadline || (a.peer.id < b.peer.id ? -1 : 1));
    for (const { peer } of late) this.#suspect(peer, peer.lostUntil <= now ? 'disconnected' : 'silence', now);
  }

  #welcome(id: NodeId, message: HeartbeatMessage, now: number): Peer | undefined {
    if (!this.#options.watchAll || message.type !== 'beat') this.#counters.unwatched++;
    else if (startOf(message.run) === null) this.#counters.badRuns++;
    else if (this.#makeRoom()) return this.#add(id, true, now);
    else if (this.full) this.#counters.refused++;
    else this.#refuse(id);
    return undefined;
  }

  /** Returns whether another peer fits. At `maxPeers`, it first tries to evict the oldest departed guest. */
  #makeRoom(): boolean {
    if (this.#peers.size < this.#options.maxPeers) return true;
    const { first } = this.#gone;
    if (first !== undefined) this.unwatch(first.id);
    return first !== undefined;
  }

  #refuse(id: NodeId): void {
    this.full = true;
    this.#counters.refused++;
    this.#tell({ type: 'refused', peer: id, limit: this.#options.maxPeers });
  }

  #add(id: NodeId, guest: boolean, now: number): Peer {
    const index = this.#freeIndexes.pop() ?? this.#byIndex.length;
    const peer = new Peer(id, index, now + this.#options.firstHeartbeatMs);
    peer.guest = guest;
    this.#put(peer);
    this.#lookAt(peer, peer.awaitedUntil, now);
    return peer;
  }

  #restore(state: PeerState): void {
    const { id, intervalMs, lookAt, detector } = state;
    const peer = Peer.from(state, this.#byIndex.length, detector && this.#options.detector(id, intervalMs));
    this.#put(peer);
    this.#queue.set(peer.index, lookAt);
  }

  #put(peer: Peer): void {
    this.#byIndex[peer.index] = peer;
    this.#peers.set(peer.id, peer);
    if (peer.guest && peer.goneAt < Infinity) this.#gone.set(peer.id, peer);
  }

  #become(peer: Peer, condition: PeerCondition, reason: SuspicionReason | null, now: number): void {
    peer.condition = condition;
    peer.reason = reason;
    const isGone = condition === 'suspected' || condition === 'stopped';
    if (isGone === peer.goneAt < Infinity) return;
    peer.goneAt = isGone ? now : Infinity;
    this.#gone.delete(peer.id);
    if (!isGone || !peer.guest) return;
    this.#peers.delete(peer.id);
    this.#put(peer);
  }

  /** Starts tracking a new incarnation of a peer, or revives one that was presumed dead. */
  #begin(peer: Peer, run: string, now: number): void {
    const previous = peer.run;
    const isOther = previous !== null && previous !== run;
    if (isOther) peer.retire(now, startOf(run)! > startOf(previous)!);
    peer.begin(run);
    if (!isOther) return;
    this.#become(peer, 'trusted', null, now);
    this.#tell({ type: 'restarted', peer: peer.id, run, previous });
  }

  #beat(peer: Peer, beat: Heartbeat, now: number): void {
    const judged = peer.detector === null ? 'renumbered' : peer.judge(beat, now);
    if (judged === 'stale' || judged === 'early') return void this.#counters[judged]++;
    if (judged === 'renumbered') peer.number(beat, this.#options.detector(peer.id, beat.intervalMs));
    this.#counters.received++;
    peer.heard(beat, now, now >= this.graceUntil);
    const deadline = peer.detector!.deadline();
    if (!peer.trusted) {
      if (deadline <= now) return; // this heartbeat is so late that the next one is already overdue
      this.#become(peer, 'trusted', null, now);
      this.#tell({ type: 'trusted', peer: peer.id, run: beat.run });
    }
    this.#lookAt(peer, deadline, now);
  }

  #stopping(peer: Peer, run: string, now: number): void {
    peer.retire(now, true);
    this.#become(peer, 'stopped', null, now);
    this.#queue.set(peer.index, Infinity);
    this.#tell({ type: 'stopped', peer: peer.id, run });
  }

  #suspect(peer: Peer, reason: SuspicionReason, now: number): void {
    this.#become(peer, 'suspected', reason, now);
    this.#queue.set(peer.index, Infinity);
    this.#tell({ type: 'suspected', peer: peer.id, run: peer.run, reason });
  }

  /**
   * Schedules a peer's deadline check, but never postpones one. An early check reschedules itself, so heartbeats rarely
   * touch the queue.
   */
  #lookAt({ index }: Peer, deadline: number, now: number): void {
    const queue = this.#queue;
    if (deadline >= queue.deadline(index)) return;
    queue.set(index, Math.min(Math.max(deadline, now), now + queue.horizonMs));
  }
}
