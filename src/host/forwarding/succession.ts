import type { NodeId } from '../../core/node-id.ts';
import { linkAbort, sleep } from '../../core/waiting/index.ts';
import type { ForwardingOptions, LeaderView } from './protocol-view.ts';

/** The leader that takes proposals, as far as the node `id` knows. */
export function establishedLeader(
  { leader, role }: LeaderView,
  id: NodeId,
): NodeId | null {
  return leader === id && role !== 'leader' ? null : leader;
}

/**
 * Tracks the short time without a leader that follows a handover, so that a follower's calls can wait for the successor.
 * A leader that has fallen silent starts no such wait: nothing says that another can be elected.
 */
export class Succession {
  readonly #options: ForwardingOptions;
  readonly #state: LeaderView;
  /** The leader at the last update. */
  #leader: NodeId | null = null;
  /** When the last handover began. */
  #startedAt = -Infinity;
  /** Aborts when a leader is known, or the node closes. */
  #ended: AbortController | undefined;

  constructor(options: ForwardingOptions, state: LeaderView) {
    this.#options = options;
    this.#state = state;
  }

  get #leftMs(): number {
    return this.#startedAt + this.#options.tuning.electionTimeoutMs - this.#options.clock.now();
  }

  /** Whether the leader has handed over less than an election timeout ago, and its successor is not known yet. */
  get isUnderWay(): boolean {
    this.update(); // the machine reports a new term only once it is durable
    return this.#ended !== undefined && this.#leftMs > 0;
  }

  /** Call when the role, the term or the leader has changed. */
  update(): void {
    const { clock, tuning } = this.#options;
    const leader = establishedLeader(this.#state, tuning.id);
    const hadRemoteLeader = this.#leader !== null && this.#leader !== tuning.id;
    this.#leader = leader;
    if (leader !== null) this.close();
    else if (hadRemoteLeader && clock.now() - this.#state.leaderContact < tuning.electionTimeoutMs) {
      this.#startedAt = clock.now();
      this.#ended = new AbortController();
    }
  }

  /** Waits for a handover to end. Returns whether a call that was refused as `not-leader` should be repeated. */
  async awaitSuccessor(signal: AbortSignal | undefined): Promise<boolean> {
    if (!this.isUnderWay) return this.#leader !== null;
    const wait = new AbortController();
    const unlink = linkAbort(wait, [signal, this.#ended!.signal]);
    await sleep(this.#options.clock, this.#leftMs, wait.signal).catch(() => {});
    unlink();
    return wait.signal.aborted;
  }

  /** Ends the waits. */
  close(): void {
    this.#ended?.abort();
    this.#ended = undefined;
  }
}
