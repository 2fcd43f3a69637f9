import type { Clock } from '../../../core/clock.ts';
import { soon, WakeablePause } from '../../../core/waiting/index.ts';
import type { OffsetCommit } from './commits.ts';

/** The time between two requests that only store progress, in milliseconds. */
const PACE_MS = 50;

/** Merges the commits of a member's partitions into one request at a time. Each partition has at most one waiting. */
export class CommitQueue {
  readonly #clock: Clock;
  readonly #send: (commits: OffsetCommit[]) => Promise<unknown>;
  readonly #pause: WakeablePause;
  /** The offset of each partition's last commit. */
  readonly #offsets = new Map<number, string>();
  #next: { readonly commits: Map<number, OffsetCommit>; readonly sent: PromiseWithResolvers<unknown> } | undefined;
  #isSending = false;

  constructor(clock: Clock, send: (commits: OffsetCommit[]) => Promise<unknown>) {
    this.#clock = clock;
    this.#send = send;
    this.#pause = new WakeablePause(clock);
  }

  async add(commit: OffsetCommit): Promise<void> {
    const { partition, offset } = commit;
    const { commits, sent } = (this.#next ??= {
      commits: new Map<number, OffsetCommit>(),
      sent: Promise.withResolvers<unknown>(),
    });
    commits.set(partition, commit);
    // Handlers wait for commits that store no progress, such as a new fencing token.
    if ((this.#offsets.get(partition) ?? offset) === offset) this.#pause.wake();
    this.#offsets.set(partition, offset);
    if (!this.#isSending) void this.#sendAll();
    await sent.promise;
  }

  async #sendAll(): Promise<void> {
    this.#isSending = true;
    while (this.#next !== undefined) {
      await new Promise<void>((resolve) => soon(this.#clock, resolve));
      const { commits, sent } = this.#next;
      const dueAt = this.#clock.now() + PACE_MS;
      this.#next = undefined;
      await this.#send([...commits.values()]).then(sent.resolve, sent.reject);
      await this.#pause.wait(Math.max(0, dueAt - this.#clock.now()));
    }
    this.#isSending = false;
  }
}
