import type { Outgoing } from '../../core/machine.ts';
import type { NodeId } from '../../core/node-id.ts';
import type { HeartbeatReport, MachineContext } from './commands.ts';
import {
  checkLoad,
  checkMetadata,
  newHeartbeat,
  type Heartbeat,
  type HeartbeatMessage,
  type HeartbeatMetadata,
} from './messages.ts';
import type { ResolvedHeartbeatOptions } from './options.ts';
import type { HeartbeatCounters, HeartbeatState } from './state.ts';

/**
 * The sending half of the heartbeat machine. All peers share one schedule: heartbeat i is due i intervals after the
 * start. Each message carries `run`, the id of this incarnation of the process. `stop` queues a `stopping` message for
 * each peer, and emits the output `left`.
 */
export class Sender {
  readonly #options: ResolvedHeartbeatOptions;
  readonly #counters: HeartbeatCounters;
  readonly #context: MachineContext;
  readonly #targets: Set<NodeId>;
  /** The new or reconnected peers that get a heartbeat without waiting for the schedule. */
  readonly #immediateRecipients = new Set<NodeId>();
  #progressAt: number;
  #load: number | null;
  #metadata: HeartbeatMetadata | null;
  #hasStopped: boolean;
  /** The heartbeat that the next `take` will send. */
  #pendingBeat: { readonly sequence: number; readonly sentAt: number } | null = null;
  /** The peers that must still get the `stopping` message. */
  #stopRecipients: NodeId[] = [];

  constructor(options: ResolvedHeartbeatOptions, state: HeartbeatState, context: MachineContext) {
    this.#options = options;
    this.#counters = state.counters;
    this.#context = context;
    this.#targets = new Set(state.targets);
    this.#progressAt = state.progressAt;
    this.#load = state.load;
    this.#metadata = state.metadata;
    this.#hasStopped = state.left;
  }

  /** The number of peers that receive heartbeats. */
  get size(): number {
    return this.#targets.size;
  }

  state(): Pick<HeartbeatState, 'targets' | 'progressAt' | 'load' | 'metadata' | 'left'> {
    return {
      targets: [...this.#targets],
      progressAt: this.#progressAt,
      load: this.#load,
      metadata: this.#metadata,
      left: this.#hasStopped,
    };
  }

  startSendingTo(peer: NodeId): void {
    if (this.#hasStopped || this.#targets.has(peer)) return;
    if (this.#targets.size < this.#options.maxPeers) {
      this.#targets.add(peer);
      this.sendAtOnce(peer);
    } else {
      this.#counters.refused++;
      this.#context.emit({ type: 'refused', peer, limit: this.#options.maxPeers });
    }
  }

  /** Queues a heartbeat outside the schedule, if the peer receives heartbeats. */
  sendAtOnce(peer: NodeId): void {
    if (this.#targets.has(peer)) this.#immediateRecipients.add(peer);
  }

  stopSendingTo(peer: NodeId): void {
    this.#targets.delete(peer);
    this.#immediateRecipients.delete(peer);
    this.#context.send(peer, 'silence');
  }

  /** Sets the load and metadata that later heartbeats carry. @throws InvalidOptionError */
  report({ load, metadata }: HeartbeatReport): void {
    if (load !== undefined) this.#load = load === null ? null : checkLoad(load);
    if (metadata !== undefined) this.#metadata = metadata === null ? null : checkMetadata(metadata);
  }

  progress(now: number): void {
    this.#progressAt = now;
  }

  stop(): void {
    for (const peer of this.#targets) this.#stopRecipients.push(peer);
    this.#targets.clear();
    this.#immediateRecipients.clear();
    this.#hasStopped = true;
    this.#pendingBeat = null;
    this.#context.emit({ type: 'left' });
  }

  /** Queues a heartbeat. If several became due during a pause, only the last is sent. */
  queueHeartbeat(sequence: number, now: number): void {
    if (this.#targets.size === 0) return;
    if (this.#isProgressing(now)) {
      this.#pendingBeat = { sequence, sentAt: now };
    } else {
      this.#counters.withheld++;
      if (this.#context.link.isOrdered) for (const peer of this.#targets) this.#context.send(peer, 'silence');
    }
  }

  /**
   * Returns and clears the pending messages. O(peers) per heartbeat.
   *
   * @param sequence - the number of the latest heartbeat that is due
   * @param dueAt - when that heartbeat became due
   */
  take(now: number, sequence: number, dueAt: number): Outgoing<HeartbeatMessage>[] {
    const { run } = this.#options;
    const messages: Outgoing<HeartbeatMessage>[] = [];
    if (this.#pendingBeat !== null) {
      const message = this.#newHeartbeat(this.#pendingBeat.sequence, this.#pendingBeat.sentAt);
      for (const to of this.#targets) messages.push({ to, message, after: 0 });
      this.#pendingBeat = null;
    } else if (this.#immediateRecipients.size > 0 && this.#isProgressing(now)) {
      const message = { ...this.#newHeartbeat(sequence, now), offsetMs: now - dueAt };
      for (const to of this.#immediateRecipients) messages.push({ to, message, after: 0 });
    }
    if (this.#immediateRecipients.size > 0) this.#immediateRecipients.clear();
    this.#counters.sent += messages.length;
    if (this.#stopRecipients.length > 0) {
      for (const to of this.#stopRecipients) messages.push({ to, message: { type: 'stopping', run }, after: 0 });
      this.#stopRecipients = [];
    }
    return messages;
  }

  #isProgressing(now: number): boolean {
    return now - this.#progressAt <= this.#options.progressTimeoutMs;
  }

  #newHeartbeat(sequence: number, sentAt: number): Heartbeat {
    const { run, intervalMs } = this.#options;
    const beat = newHeartbeat(
      { run, sequence, sentAt, intervalMs },
      this.#load ?? undefined,
      this.#metadata ?? undefined,
    );
    if (this.#context.link.isOrdered) beat.announcesSilence = true;
    return beat;
  }
}
