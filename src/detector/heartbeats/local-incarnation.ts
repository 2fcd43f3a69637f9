/**
 * Gives each `Heartbeats` instance its own gpid (global process id), so that peers see a new instance in the same
 * process as a restart.
 */
import type { Clock } from '../../core/clock.ts';
import { evictOldest } from '../../core/collections/evict.ts';
import { sharedWeakMap } from '../../core/copies.ts';
import { hasRealTimers, systemGlobals } from '../../core/system.ts';
import { formatGpid, parseGpidFields, type Gpid } from '../../id/gpid.ts';

const MAX_TRACKED_SENDERS = 10_000;

/**
 * How many `Heartbeats` instances have sent messages so far, for each combination of gpid, node and channel. Kept per
 * clock, so that simulations do not affect each other. The real clocks of all copies of this package count as one.
 */
// eslint-disable-next-line no-restricted-syntax -- users implement clocks
const incarnationCounts = /* @__PURE__ */ sharedWeakMap<object, Map<string, number>>('incarnationCounts');

/**
 * The incarnation (the `run` field of heartbeats) that one `Heartbeats` instance announces. Each instance restarts its
 * sequence numbers at 1, so monitors would drop them as duplicates if an earlier instance had used the same gpid. Each
 * later instance therefore adds a microsecond to the gpid's start time.
 */
export class LocalIncarnation {
  readonly gpid: Gpid;
  readonly #counts: Map<string, number>;
  readonly #key: string;
  readonly #predecessors: number;
  #isUsed = false;

  /**
   * Derives a gpid that no earlier instance of this sender has used.
   *
   * @param sender - the node and the channel, by which monitors tell senders apart
   */
  constructor(gpid: Gpid | string, sender: string, clock: Clock) {
    const text = formatGpid(gpid);
    const fields = parseGpidFields(text);
    const owner = hasRealTimers(clock) ? systemGlobals : clock;
    this.#counts = incarnationCounts.getOrInsert(owner, new Map());
    this.#key = `${text} ${sender}`;
    this.#predecessors = this.#counts.get(this.#key) ?? 0;
    this.gpid = { ...fields, startTimeUs: fields.startTimeUs + this.#predecessors };
  }

  /** Records that a message was sent with this gpid, so that the next instance uses a new one. */
  markUsed(): void {
    if (this.#isUsed) return;
    this.#isUsed = true;
    this.#counts.set(this.#key, this.#predecessors + 1);
    evictOldest(this.#counts, MAX_TRACKED_SENDERS);
  }
}
