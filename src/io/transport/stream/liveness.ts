import { BEAT_MS, type Beating, type Pulse } from './pulse.js';

/** After how many silent beats the other side is asked for a sign of life, and after how many it counts as silent. */
const ASK_BEATS = 2;
const SILENT_BEATS = 4;

/** The connection that a {@link Liveness} judges. */
export interface LivenessUser {
  /** Sends a frame that means nothing else; a ping asks for one. */
  sayAlive(isPing: boolean): void;
  /** It began or ceased to count as silent. */
  changed(): void;
  /** Nothing came for as long as that may last. */
  lost(silentMs: number): void;
}

/**
 * Notices when an open connection carries nothing any more: something was sent, and nothing came since. TCP would go on for a
 * quarter of an hour, with longer and longer pauses, also once the network is back. An idle connection costs nothing.
 *
 * Peers of the first version answer no pings, and may have nothing to say. They count as silent later, and are never lost here.
 */
export class Liveness implements Beating {
  readonly #pulse: Pulse;
  readonly #knowsPing: boolean;
  readonly #timeoutBeats: number;
  readonly #user: LivenessUser;
  /** Beats since something was sent that nothing came after; `null` while nothing is on its way. */
  #silence: number | null = null;
  /** Whether this side said that it is alive since the last beat. */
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

  /** Something was sent. */
  sent(): void {
    if (this.#silence !== null) return;
    this.#silence = 0;
    this.#pulse.add(this);
  }

  /** Bytes came. @param isPart - whether they end within a frame, behind which a ping may have to wait */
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

  /** Asks for a sign of life, for a connection that may be idle. */
  ask(): void {
    if (!this.#knowsPing) return;
    this.#user.sayAlive(true);
    this.sent();
  }

  /** The connection is over. */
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
