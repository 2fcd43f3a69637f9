import { QuorateError } from '../../core/errors.ts';
import { proposalLostError } from '../log/log-errors.ts';
import type { RequestContext } from '../requests/serve.ts';

/** The minimum number of recent proposals whose ids are tracked individually. */
const DEDUP_WINDOW = 16_384;

/** The number of senders whose evicted ids are tracked. Each restart of a member makes a new sender. */
const MAX_SENDERS = 4096;

/** Refuses forwarded proposals that this server may have received before: a channel may redeliver a message. */
export class DuplicateFilter {
  /** The keys of recently received proposals. When full, this set replaces `#olderKeys`. */
  #recentKeys = new Set<string>();
  #olderKeys = new Set<string>();
  /**
   * For each sender, the highest request id received so far (`received`), moved to `#olderKeys` (`older`), and dropped
   * from `#olderKeys` (`evicted`). An id up to `evicted` can no longer be checked, so it may be a duplicate.
   */
  readonly #highestIds = new Map<string, { received: number; older: number; evicted: number }>();
  /** The first term that this server has led since it was opened. */
  #firstTerm = Infinity;

  /** Records that this server is the leader of `term`. */
  leads(term: number): void {
    this.#firstTerm = Math.min(this.#firstTerm, term);
  }

  /**
   * Records a proposal, unless it may be a duplicate.
   *
   * @param term - the term in which the sender saw this server lead
   * @throws QuorateError `proposal-lost`
   */
  accept({ from, run, id }: Pick<RequestContext, 'from' | 'run' | 'id'>, term: number): void {
    const sender = `${from} ${run}`;
    const key = `${sender} ${id}`;
    if (this.#recentKeys.has(key) || this.#olderKeys.has(key)) {
      throw new QuorateError('proposal-lost', 'the network delivered this proposal twice', { outcome: 'unknown' });
    }
    const highest = this.#highestIds.get(sender) ?? { received: 0, older: 0, evicted: 0 };
    // Refuse the proposal if it cannot be checked: it was sent before this server restarted, or its id is so old that
    // an earlier copy would have been evicted.
    if (term < this.#firstTerm || id <= highest.evicted) throw proposalLostError();
    if (this.#recentKeys.size === DEDUP_WINDOW) this.#rotate();
    this.#recentKeys.add(key);
    highest.received = Math.max(highest.received, id);
    this.#highestIds.set(sender, highest);
    if (this.#highestIds.size > MAX_SENDERS) this.#highestIds.delete(this.#highestIds.keys().next().value!);
  }

  #rotate(): void {
    this.#olderKeys = this.#recentKeys;
    this.#recentKeys = new Set();
    for (const highest of this.#highestIds.values()) {
      highest.evicted = highest.older;
      highest.older = highest.received;
    }
  }
}
