import { systemClock } from '../../src/entries/core.ts';
import type { ByteStream, ByteStreamListener, StreamConnector } from '../../src/transport/stream/byte-stream.ts';
import { StreamNode } from '../../src/transport/stream/node.ts';
import { checkStreamOptions, type StreamTransportOptions } from '../../src/transport/stream/options.ts';

const LATENCY_MS = 1;
const SLOW_MS = 100;
/** TCP's SYN retry interval and initial retransmission timeout. */
const SYN_RETRY_MS = 1000;
const RETRANSMIT_MS = 200;

/**
 * A simulated TCP network that runs on platform timers, which a test may fake. A partition drops data, which is
 * retransmitted with exponential backoff. A paused machine still accepts connections and bytes, but its process sees
 * them only after it resumes.
 */
export class VirtualWire {
  /** The bytes that a connection carries per {@link SLOW_MS}. Unlimited by default. */
  bytesAtATime = Infinity;
  /** The time that each packet takes, in addition to {@link LATENCY_MS}. */
  delayMs = 0;
  /** The connections that were made, in order. */
  readonly flows: VirtualConnection[] = [];
  /** The timeout that each dial was given. */
  readonly dialTimeoutsMs: number[] = [];
  readonly #partitioned = new Set<string>();
  readonly #pausedEvents = new Map<string, (() => void)[]>();
  readonly #listening = new Map<string, (stream: ByteStream) => void>();

  /** Creates a node's transport on a machine. The machine's name is its address. */
  node(id: string, options: Partial<StreamTransportOptions> = {}, machine = id): StreamNode {
    const connector: StreamConnector = {
      address: machine,
      checkAddress: (_option, address) => String(address),
      dial: (to, _id, timeoutMs) => (this.dialTimeoutsMs.push(timeoutMs), this.dial(machine, to)),
      listen: (accept) => this.listen(machine, accept),
      close: async () => void this.#listening.delete(machine),
    };
    const checked = checkStreamOptions({ id, cluster: 'test', ...options }, connector.checkAddress);
    return new StreamNode(checked, connector);
  }

  /** Starts accepting connections on a machine. */
  listen(machine: string, accept: (stream: ByteStream) => void): void {
    this.#listening.set(machine, accept);
  }

  cut(machine: string): void {
    this.#partitioned.add(machine);
  }

  heal(): void {
    this.#partitioned.clear();
  }

  /** Pauses a machine's process, queuing its events. */
  pause(machine: string): void {
    this.#pausedEvents.set(machine, []);
  }

  /** Resumes a machine's process, and delivers its queued events in order. */
  resume(machine: string): void {
    const missed = this.#pausedEvents.get(machine) ?? [];
    this.#pausedEvents.delete(machine);
    for (const event of missed) event();
  }

  dial(from: string, to: string): ByteStream {
    const flow = new VirtualConnection(this, from, to);
    this.flows.push(flow);
    const sendSyn = (): void => {
      if (flow.isOver) return;
      const accept = this.#listening.get(to);
      if (!this.canReach(from, to)) systemClock.after(SYN_RETRY_MS, sendSyn);
      else if (accept === undefined) {
        this.travel(2, () => flow.end(Object.assign(new Error('nobody listens'), { code: 'ECONNREFUSED' })));
      } else {
        this.travel(2, () => {
          if (flow.isOver) return;
          flow.ends[0].isUnanswered = false;
          this.dispatch(from, () => flow.ends[0].listener?.connected());
          this.travel(1, () => this.dispatch(to, () => accept(flow.ends[1])));
        });
      }
    };
    systemClock.after(LATENCY_MS, sendSyn);
    return flow.ends[0];
  }

  /** Calls `arrive` after `trips` times {@link delayMs}. */
  travel(trips: number, arrive: () => void): void {
    if (this.delayMs === 0) arrive();
    else systemClock.after(trips * this.delayMs, arrive);
  }

  canReach(from: string, to: string): boolean {
    return !this.#partitioned.has(from) && !this.#partitioned.has(to);
  }

  /** Delivers an event to a machine's process, or queues it if the process is paused. */
  dispatch(machine: string, event: () => void): void {
    const missed = this.#pausedEvents.get(machine);
    if (missed === undefined) event();
    else missed.push(event);
  }
}

/** A simulated connection. `ends` holds the dialing end, then the accepting end. */
class VirtualConnection {
  readonly wire: VirtualWire;
  readonly ends: readonly [VirtualSocket, VirtualSocket];
  /** Silently drops all traffic, as when a firewall has expired the connection. */
  isForgotten = false;
  isOver = false;

  constructor(wire: VirtualWire, from: string, to: string) {
    this.wire = wire;
    this.ends = [new VirtualSocket(this, from, to), new VirtualSocket(this, to, from)];
  }

  end(error: Error | null): void {
    if (this.isOver) return;
    this.isOver = true;
    for (const end of this.ends) this.wire.dispatch(end.machine, () => end.listener?.closed(error));
  }
}

class VirtualSocket implements ByteStream {
  readonly machine: string;
  readonly remote: string;
  readonly host: string;
  readonly certificate = null;
  readonly isTls = false;
  isUnanswered = true;
  listener: ByteStreamListener | null = null;
  /** All chunks written so far. */
  readonly written: Uint8Array[] = [];
  readonly #flow: VirtualConnection;
  /** The number of chunks already sent. */
  #sent = 0;
  #isSending = false;

  constructor(flow: VirtualConnection, machine: string, other: string) {
    this.#flow = flow;
    this.machine = machine;
    this.remote = other;
    this.host = other;
  }

  begin(listener: ByteStreamListener): void {
    this.listener = listener;
  }

  write(bytes: Uint8Array, written: () => void): void {
    const { bytesAtATime } = this.#flow.wire;
    for (let at = 0; at < bytes.length; at += bytesAtATime) this.written.push(bytes.slice(at, at + bytesAtATime));
    queueMicrotask(written);
    if (!this.#isSending) this.#send(RETRANSMIT_MS);
  }

  /** Closes the connection after all written data has been sent. */
  end(): void {
    const closeWhenFlushed = (): void => {
      if (this.#isSending) systemClock.after(LATENCY_MS, closeWhenFlushed);
      else this.#flow.end(null);
    };
    systemClock.after(LATENCY_MS, closeWhenFlushed);
  }

  destroy(): void {
    const { wire, ends } = this.#flow;
    if (this.#flow.isOver) return;
    const other = ends[0] === this ? ends[1] : ends[0];
    this.#flow.isOver = true;
    systemClock.after(0, () => this.listener?.closed(null));
    if (!wire.canReach(this.machine, this.host)) return;
    wire.travel(1, () => wire.dispatch(other.machine, () => other.listener?.closed(null)));
  }

  #send(backoffMs: number): void {
    const { wire, ends, isForgotten, isOver } = this.#flow;
    this.#isSending = !isForgotten && !isOver && this.#sent < this.written.length;
    if (!this.#isSending) return;
    if (!wire.canReach(this.machine, this.host)) {
      systemClock.after(backoffMs, () => this.#send(2 * backoffMs));
      return;
    }
    const other = ends[0] === this ? ends[1] : ends[0];
    const isSlow = wire.bytesAtATime !== Infinity;
    const chunks = this.written.slice(this.#sent, isSlow ? this.#sent + 1 : undefined);
    this.#sent += chunks.length;
    systemClock.after(isSlow ? SLOW_MS : LATENCY_MS, () => {
      for (const chunk of chunks) wire.travel(1, () => wire.dispatch(other.machine, () => other.listener?.data(chunk)));
      this.#send(RETRANSMIT_MS);
    });
  }
}
