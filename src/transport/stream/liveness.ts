/** Detects dead connections. Time is measured in ticks of a timer that all connections share, each `TICK_MS` long. */
import { TICK_MS, type TickListener, type Ticker } from './ticker.ts';

/** The number of ticks without incoming data before the peer is pinged. */
const PING_TICKS = 2;
/** The number of ticks without incoming data before the peer counts as silent. */
const SILENT_TICKS = 4;

/** The callbacks of the connection that a {@link Liveness} monitors. */
export interface LivenessListener {
  /** Sends a ping, which requests a reply, or else a plain keep-alive. */
  sendKeepAlive(isPing: boolean): void;
  /** Called when `isSilent` changes. */
  changed(): void;
  /** Called when the silence timeout expires. */
  lost(silentMs: number): void;
}

/**
 * Detects a dead connection: data was sent, and nothing has been received since. TCP alone would retransmit for about
 * 15 minutes, with a growing backoff that also delays recovery. Idle connections cost nothing.
 */
export class Liveness implements TickListener {
  readonly #ticker: Ticker;
  readonly #timeoutTicks: number;
  readonly #listener: LivenessListener;
  /** The ticks since the oldest unanswered send; `null` if data has arrived since the last send. */
  #unansweredTicks: number | null = null;
  /** When the next unasked keep-alive may be sent. Not counted in ticks, which lag after the process was busy. */
  #nextKeepAliveAt = 0;

  constructor(ticker: Ticker, timeoutMs: number, listener: LivenessListener) {
    this.#ticker = ticker;
    this.#timeoutTicks = Math.ceil(timeoutMs / TICK_MS);
    this.#listener = listener;
  }

  get isSilent(): boolean {
    return this.#unansweredTicks !== null && this.#unansweredTicks >= SILENT_TICKS;
  }

  /** Whether nothing has arrived since the last send. */
  get awaitsAnswer(): boolean {
    return this.#unansweredTicks !== null;
  }

  /** Records that data was sent. */
  sent(): void {
    if (this.#unansweredTicks !== null) return;
    this.#unansweredTicks = 0;
    this.#ticker.add(this);
  }

  /**
   * Records that data arrived.
   *
   * @param expectsMore - whether more data is likely to follow. The peer's ping may be stuck behind that data, so a
   *   keep-alive is sent unasked
   */
  received(expectsMore: boolean): void {
    const wasSilent = this.isSilent;
    this.#unansweredTicks = null;
    if (expectsMore && performance.now() >= this.#nextKeepAliveAt) {
      this.#nextKeepAliveAt = performance.now() + TICK_MS;
      this.#listener.sendKeepAlive(false);
    }
    if (wasSilent) this.#listener.changed();
  }

  /** Pings the peer, to check a connection that may be idle. */
  ping(): void {
    this.#listener.sendKeepAlive(true);
    this.sent();
  }

  /** Stops monitoring. */
  end(): void {
    this.#unansweredTicks = null;
  }

  tick(): boolean {
    if (this.#unansweredTicks === null) return false;
    this.#unansweredTicks++;
    if (this.#unansweredTicks === PING_TICKS) this.#listener.sendKeepAlive(true);
    if (this.#unansweredTicks === SILENT_TICKS) this.#listener.changed();
    if (this.#unansweredTicks === this.#timeoutTicks) this.#listener.lost(this.#unansweredTicks * TICK_MS);
    return true;
  }
}
