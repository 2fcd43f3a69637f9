import type { NodeId } from '../../../base/core/node-id.js';
import type { MergeStore } from '../store.js';

/** How many unknown runs it looks for at the same time. */
const MAX_ASKED = 1000;

/** How many reports it takes of an older program, which answers no questions: up to three may have been on their way, when a connection begins. */
const REPORTS = 4;

/**
 * Tells runs that were forgotten from those that this replica has not heard of yet, for sessions that have seen them. It remembers those that
 * were forgotten since it was opened. Others are forgotten, too, if this replica still does not know them when it has all that its peers had
 * after a session named them. To tell such reports from older ones that arrive late, its comparisons carry the number of a question, and
 * those of the peers the number that they answer.
 */
export class ForgottenRuns {
  readonly #store: MergeStore;
  readonly #ask: (question: number) => void;
  /** By run: the question that asks for it, and how often each peer has reported since. */
  readonly #asked = new Map<NodeId, { readonly question: number; readonly reports: Map<NodeId, number> }>();
  /** By event that a session waits for: the question that asks for it. */
  readonly #awaited = new Map<string, number>();
  /** The latest question that each peer has answered. */
  #answers = new Map<NodeId, number>();
  #question = 0;

  constructor(store: MergeStore, ask: (question: number) => void) {
    this.#store = store;
    this.#ask = ask;
  }

  /** Whether all replicas have forgotten a run. */
  has(run: NodeId): boolean {
    if (this.#store.isForgotten(run)) return true;
    if (!this.#store.isKnown(run) && !this.#asked.has(run) && this.#asked.size < MAX_ASKED) {
      this.#asked.set(run, { question: ++this.#question, reports: new Map() });
      this.#ask(this.#question);
    }
    return false;
  }

  /** Whether no listed peer had an event that this replica lacks, when asked after a session named it. */
  isLost(run: NodeId, count: number): boolean {
    const event = `${run} ${count}`;
    if (!this.#awaited.has(event)) {
      if (this.#awaited.size >= MAX_ASKED) this.#awaited.delete(this.#awaited.keys().next().value!);
      this.#awaited.set(event, ++this.#question);
      this.#ask(this.#question);
    }
    return Math.min(...this.#answers.values()) >= this.#awaited.get(event)!;
  }

  setPeers(peers: readonly NodeId[]): void {
    this.#answers = new Map(peers.map((peer) => [peer, this.#answers.get(peer) ?? 0]));
  }

  /**
   * This replica has all that a peer had. Returns whether it found out that runs were forgotten.
   *
   * @param answered - the latest question that the peer knew then; `null` from an older program
   */
  reported(peer: NodeId, answered: number | null, peers: readonly NodeId[]): boolean {
    if (this.#answers.has(peer)) this.#answers.set(peer, answered ?? 0);
    let isFound = false;
    for (const [run, { question, reports }] of this.#asked) {
      if (answered === null) reports.set(peer, (reports.get(peer) ?? 0) + 1);
      else if (answered >= question) reports.set(peer, REPORTS);
      const isForgotten = peers.every((other) => (reports.get(other) ?? 0) >= REPORTS);
      if (isForgotten && !this.#store.isKnown(run)) {
        this.#store.forget(run);
        isFound = true;
      }
      if (isForgotten || this.#store.isKnown(run)) this.#asked.delete(run);
    }
    return isFound;
  }
}
