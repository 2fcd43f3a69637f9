import { NOTHING, type Decision, type Effects, type Input, type Machine, type Outgoing } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { WithGpidOrText } from '../../id/gpid.ts';
import { readTime } from '../times.ts';
import type { HeartbeatCommand, HeartbeatOutput } from './commands.ts';
import type { HeartbeatMessage } from './messages.ts';
import { Monitor } from './monitor.ts';
import {
  resolveOptions,
  type HeartbeatLinkStatus,
  type HeartbeatOptions,
  type ResolvedHeartbeatOptions,
} from './options.ts';
import { statusOf, type HeartbeatPeer } from './peer.ts';
import { Sender } from './sender.ts';
import { withInfinities, type HeartbeatCounters, type HeartbeatState } from './state.ts';

const UNORDERED_LINK: HeartbeatLinkStatus = { isOrdered: false, receivedFrom: () => 0 };

/**
 * A state machine that sends heartbeats to peers and watches theirs. The host decides which peers to send to and which
 * to watch; doing both is usual.
 *
 * Each heartbeat carries the gpid of the sender's run, so a process that comes back is reported as restarted. A peer is
 * suspected only after all received messages are processed, and never for heartbeats missed while this process was
 * paused.
 *
 * A new or reconnected peer gets a heartbeat at once, and a newly watched peer is asked for one.
 *
 * Receiving a heartbeat is O(1). Sending a round is O(peers sent to).
 *
 * @group Machine
 */
export class HeartbeatMachine implements Machine<
  HeartbeatMessage,
  HeartbeatCommand,
  HeartbeatOutput,
  never,
  HeartbeatState
> {
  readonly #options: ResolvedHeartbeatOptions;
  readonly #sender: Sender;
  readonly #monitor: Monitor;
  readonly #counters: HeartbeatCounters;
  #startedAt: number;
  /** When the next heartbeat is due; `Infinity` while there are no peers. */
  #tickAt: number;
  #now = -Infinity;
  #outputs: Decision<HeartbeatOutput>[] = [];
  /** The requests for heartbeats and the announcements of silence that the next `take` returns. */
  #controlMessages: Outgoing<HeartbeatMessage>[] = [];

  /**
   * @param link - pass it if heartbeats share ordered connections with other messages
   * @throws InvalidOptionError
   */
  constructor(
    options: WithGpidOrText<HeartbeatOptions>,
    state: HeartbeatState,
    link: HeartbeatLinkStatus = UNORDERED_LINK,
  ) {
    this.#options = resolveOptions(options);
    state = withInfinities(state);
    const emit = (output: HeartbeatOutput): void => void this.#outputs.push({ output, after: 0 });
    const send = (to: NodeId, type: 'request' | 'silence'): void =>
      void this.#controlMessages.push({ to, message: { type }, after: 0 });
    const counters = (this.#counters = { ...state.counters });
    this.#sender = new Sender(this.#options, { ...state, counters }, { emit, send, link });
    this.#monitor = new Monitor(this.#options, { ...state, counters }, { emit, send, link });
    this.#startedAt = state.startedAt;
    this.#tickAt = state.tickAt;
  }

  get wakeAt(): number {
    return this.#startedAt === -Infinity ? -Infinity : Math.min(this.#tickAt, this.#monitor.wakeAt);
  }

  step(input: Input<HeartbeatMessage, HeartbeatCommand>, now: number): void {
    this.#advanceTo(readTime('now', now));
    if (input.type === 'message') this.#receive(input.from, input.message, now);
    else if (input.type === 'command') this.#command(input.command, now);
    else if (input.type === 'peer' && input.up) this.#onConnected(input.id);
    else if (input.type === 'peer') this.#monitor.disconnected(input.id, now);
    const hasPeers = this.#sender.size > 0 || this.#monitor.size > 0;
    // Start the heartbeat timer when the first peer is added, and stop it when the last peer is removed.
    if (hasPeers === (this.#tickAt === Infinity))
      this.#tickAt = hasPeers ? this.#dueAt(this.#sequenceAt(now) + 1) : Infinity;
  }

  take(): Effects<HeartbeatMessage, HeartbeatOutput, never> {
    this.#monitor.expire(this.#now);
    const sequence = this.#sequenceAt(this.#now);
    let messages = this.#sender.take(this.#now, sequence, this.#dueAt(sequence));
    if (this.#controlMessages.length > 0) {
      // If heartbeats stopped and resumed in the same turn, the heartbeat must arrive after `silence` to override it.
      messages = this.#controlMessages.concat(messages);
      this.#controlMessages = [];
    }
    const outputs = this.#outputs;
    if (messages.length + outputs.length === 0) return NOTHING;
    this.#outputs = [];
    return { writes: NOTHING.writes, messages, outputs };
  }

  state(): HeartbeatState {
    return {
      startedAt: this.#startedAt,
      tickAt: this.#tickAt,
      graceUntil: this.#monitor.graceUntil,
      full: this.#monitor.hasReportedFull,
      ...this.#sender.state(),
      peers: this.#monitor.state(),
      counters: { ...this.#counters },
    };
  }

  /** Returns the state of a peer; `undefined` if it is not watched. @param now - the host's monotonic time */
  peer(id: NodeId, now: number): HeartbeatPeer | undefined {
    const peer = this.#monitor.peer(id);
    return peer && statusOf(peer, now);
  }

  /** Returns the state of every watched peer. @param now - the host's monotonic time */
  peers(now: number): HeartbeatPeer[] {
    return Array.from(this.#monitor.peers, (peer) => statusOf(peer, now));
  }

  /** Returns the counters. */
  counters(): HeartbeatCounters {
    return { ...this.#counters };
  }

  /** Like the command `progress`, without the cost of a step. @internal */
  recordProgress(now: number): void {
    this.#sender.progress(now);
  }

  #receive(from: NodeId, message: HeartbeatMessage, now: number): void {
    if (message.type === 'request') this.#onConnected(from);
    else if (message.type === 'silence') this.#monitor.recordSilence(from);
    else this.#monitor.receive(from, message, now);
  }

  #onConnected(peer: NodeId): void {
    this.#monitor.connected(peer);
    this.#sender.sendAtOnce(peer);
  }

  /** Advances to `now`: detects a pause of this process, and queues a heartbeat if one is due. */
  #advanceTo(now: number): void {
    if (now === this.#now) return;
    const lateMs = now - this.wakeAt;
    this.#now = now;
    this.#monitor.shortPauseMs = 0;
    if (this.#startedAt === -Infinity) {
      this.#startedAt = now;
      this.#sender.progress(now);
    } else if (lateMs > this.#options.pauseToleranceMs) {
      this.#counters.pauses++;
      this.#outputs.push({ output: { type: 'paused', ms: lateMs }, after: 0 });
      this.#monitor.resume(now, lateMs);
    } else if (!this.#options.hasPauseTolerance) {
      this.#monitor.shortPauseMs = lateMs;
    }
    if (now < this.#tickAt) return;
    const sequence = this.#sequenceAt(now);
    this.#sender.queueHeartbeat(sequence, now);
    this.#tickAt = this.#dueAt(sequence + 1);
  }

  #command(command: HeartbeatCommand, now: number): void {
    switch (command.type) {
      case 'beatTo':
        return this.#sender.startSendingTo(command.peer);
      case 'stopBeatingTo':
        return this.#sender.stopSendingTo(command.peer);
      case 'watch':
        return this.#monitor.watch(command.peer, now);
      case 'unwatch':
        return this.#monitor.unwatch(command.peer);
      case 'report':
        return this.#sender.report(command);
      case 'progress':
        return this.#sender.progress(now);
      case 'stop':
        return this.#sender.stop();
    }
  }

  /** The sequence number of the latest heartbeat that is due. */
  #sequenceAt(now: number): number {
    const sequence = Math.floor((now - this.#startedAt) / this.#options.intervalMs);
    return this.#dueAt(sequence + 1) <= now ? sequence + 1 : sequence; // the quotient may have been rounded down
  }

  /** When the heartbeat with this sequence number is due. */
  #dueAt(sequence: number): number {
    return this.#startedAt + sequence * this.#options.intervalMs;
  }
}

/** Creates a machine from a state. @throws InvalidOptionError @group Machine */
export function create(options: HeartbeatOptions, state: HeartbeatState): HeartbeatMachine {
  return new HeartbeatMachine(options, state);
}
