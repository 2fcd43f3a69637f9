import type { NodeId } from '../../core/node-id.ts';
import { linkAbort, sleep } from '../../core/waiting/index.ts';
import type { ForwardingOptions, LeaderView } from './protocol-view.ts';

/** The leader that takes proposals, as far as the node `id` knows. */
export function establishedLeader({ leader, role }: LeaderView, id: NodeId): NodeId | null {
  return leader === id && role !== 'leader' ? null : leader;
}

/** Lets calls wait for the next leader, and tracks the short time without a leader that follows a handover. */
export class Succession {
  readonly #options: ForwardingOptions;
  readonly #state: LeaderView;
  /** The leader at the last update. */
  #leader: NodeId | null = null;
  /** When the current handover began. */
  #startedAt = -Infinity;
  /** Aborts to end the current waits. */
  #ended: AbortController | undefined;

  constructor(options: ForwardingOptions, state: LeaderView) {
    this.#options = options;
    this.#state = state;
  }

  /**
   * How much longer a successor is expected: up to an election timeout after a handover. It is 0 after a leader has
   * fallen silent, since nothing says that another can be elected.
   */
  get handoverLeftMs(): number {
    this.update(); // the machine reports a new term only once it is durable
    return Math.max(0, this.#startedAt + this.#options.tuning.electionTimeoutMs - this.#options.clock.now());
  }

  /** Call when the role, the term or the leader has changed. */
  update(): void {
    const { clock, tuning } = this.#options;
    const leader = establishedLeader(this.#state, tuning.id);
    const hadRemoteLeader = this.#leader !== null && this.#leader !== tuning.id;
    this.#leader = leader;
    if (leader !== null) this.endWaits();
    else if (hadRemoteLeader && clock.now() - this.#state.leaderContact < tuning.electionTimeoutMs)
      this.#startedAt = clock.now();
  }

  /** Waits for a leader. Returns whether a call that was refused as `not-leader` should be repeated. */
  async awaitLeader(limitMs: number, signal: AbortSignal | undefined): Promise<boolean> {
    this.update();
    if (this.#leader !== null || limitMs <= 0) return this.#leader !== null;
    const wait = new AbortController();
    const unlink = linkAbort(wait, [signal, (this.#ended ??= new AbortController()).signal]);
    await sleep(this.#options.clock, limitMs, wait.signal).catch(() => {});
    unlink();
    return wait.signal.aborted;
  }

  /** Ends the handover, and the waits for a leader. */
  endWaits(): void {
    this.#startedAt = -Infinity;
    this.#ended?.abort();
    this.#ended = undefined;
  }
}
