import { BEAT_MS, type Beating, type Pulse } from './pulse.js';

/** The ticks without incoming data before the peer is pinged, and before it counts as silent. */
const ASK_BEATS = 2;
const SILENT_BEATS = 4;

/** The callbacks of the connection that a {@link Liveness} monitors. */
export interface LivenessUser {
  /** Sends a ping, which requests a reply, or else a plain keep-alive. */
  sayAlive(isPing: boolean): void;
  /** Called when `isSilent` changes. */
  changed(): void;
  /** Called when the silence timeout expires. */
  lost(silentMs: number): void;
}

/**
 * Detects a dead connection: data was sent, and nothing has been received since. TCP alone would retransmit for about
 * 15 minutes, with a growing backoff that also delays recovery. Idle connections cost nothing.
 *
 * Peers on the first version do not answer pings, and may simply have nothing to send. They count as silent later, and
 * are never reported as lost.
 */
export class Liveness implements Beating {
  readonly #pulse: Pulse;
  readonly #knowsPing: boolean;
  readonly #timeoutBeats: number;
  readonly #user: LivenessUser;
  /** The ticks since the oldest unanswered send; `null` if data has arrived since the last send. */
  #silence: number | null = null;
  /** Whether a keep-alive was sent since the last tick. */
  #said = false;

  constructor(pulse: Pulse, knowsPing: boolean, timeoutMs: number, user: LivenessUser) {
    this.#pulse = pulse;
    this.#knowsPing = knowsPing;
    this.#timeoutBeats = Math.ceil(timeoutMs / BEAT_MS);
    this.#user = user;
  }

  get isSilent(): boolean {
    return this.#silence !== null && this.#silence >= this.#silentBeats;
  }

  /** Records that data was sent. */
  sent(): void {
    if (this.#silence !== null) return;
    this.#silence = 0;
    this.#pulse.add(this);
  }

  /**
   * Records that data arrived.
   *
   * @param isMidFrame - whether it ends inside a frame, which may be delaying the peer's ping
   */
  received(isPart: boolean): void {
    const wasSilent = this.isSilent;
    this.#silence = null;
    if (isPart && !this.#said && this.#knowsPing) {
      this.#said = true;
      this.#user.sayAlive(false);
      this.#pulse.add(this);
    }
    if (wasSilent) this.#user.changed();
  }

  /** Pings the peer, to check a connection that may be idle. */
  ask(): void {
    if (!this.#knowsPing) return;
    this.#user.sayAlive(true);
    this.sent();
  }

  /** Stops monitoring. */
  end(): void {
    this.#silence = null;
  }

  beat(): boolean {
    this.#said = false;
    if (this.#silence === null) return false;
    this.#silence++;
    if (this.#silence === ASK_BEATS && this.#knowsPing) this.#user.sayAlive(true);
    if (this.#silence === this.#silentBeats) this.#user.changed();
    if (this.#silence === this.#timeoutBeats && this.#knowsPing) this.#user.lost(this.#silence * BEAT_MS);
    return true;
  }

  get #silentBeats(): number {
    return this.#knowsPing ? SILENT_BEATS : this.#timeoutBeats;
  }
}
