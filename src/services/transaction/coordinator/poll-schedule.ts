import { backOffMs, WakeablePause } from '../../../core/waiting/index.ts';
import type { CoordinatorSettings } from './options.ts';

/**
 * The rate limit for polls triggered by change notifications (wakes): a burst of `WAKE_BURST`, and then one poll per
 * `WAKE_INTERVAL_MS`.
 */
const [WAKE_INTERVAL_MS, WAKE_BURST] = [10, 5];

/** Decides when a coordinator polls its store: every `pollMs`, or earlier on request. */
export class PollSchedule {
  readonly #settings: CoordinatorSettings;
  readonly #wakeUp: WakeablePause;
  #nextPollAt = 0;
  /** The earliest due time of a transaction that this coordinator released. Regular polls find the later ones. */
  #firstDueAt = Infinity;
  /** The earliest time at which a wake may cause a poll. */
  #wakeableAt = -Infinity;

  constructor(settings: CoordinatorSettings) {
    this.#settings = settings;
    this.#wakeUp = new WakeablePause(settings.clock);
  }

  /** Schedules the next regular poll. Call it when a poll begins. */
  beginPoll(): void {
    const { clock, pollMs } = this.#settings;
    if (this.#firstDueAt <= clock.now()) this.#firstDueAt = Infinity;
    this.#nextPollAt = Math.min(clock.now() + pollMs, this.#firstDueAt);
  }

  /** Schedules the retry of a failed poll. Wakes do not shorten the backoff. */
  backOff(): void {
    const { clock, pollMs, random } = this.#settings;
    const backoffMs = backOffMs({ backoffMs: pollMs, maxBackoffMs: pollMs }, 1, random);
    this.#wakeableAt = this.#nextPollAt = Math.min(this.#nextPollAt, clock.now() + backoffMs);
  }

  /** Reschedules the next poll to `at`, if that is earlier. */
  pollAt(at: number): void {
    if (at >= this.#nextPollAt) return;
    this.#nextPollAt = at;
    this.#wakeUp.wake();
  }

  /** Polls when a released transaction is due, even if other polls come first. */
  pollWhenDue(dueInMs: number): void {
    this.#firstDueAt = Math.min(this.#firstDueAt, this.#settings.clock.now() + dueInMs + 1);
    this.pollAt(this.#firstDueAt);
  }

  /** Polls as soon as the rate limit of wakes allows. */
  wake(): void {
    const now = this.#settings.clock.now();
    const at = Math.max(now, this.#wakeableAt);
    if (at >= this.#nextPollAt) return;
    this.#wakeableAt = Math.max(this.#wakeableAt, now - WAKE_BURST * WAKE_INTERVAL_MS) + WAKE_INTERVAL_MS;
    this.pollAt(at);
  }

  get isDue(): boolean {
    return this.#settings.clock.now() >= this.#nextPollAt;
  }

  /** Resolves when the next poll is due or is rescheduled, or on {@link interrupt}. */
  wait(): Promise<void> {
    return this.#wakeUp.wait(Math.max(this.#nextPollAt - this.#settings.clock.now(), 0));
  }

  interrupt(): void {
    this.#wakeUp.wake();
  }
}
