import type { Cancel, Clock, NodeId } from '../../core/index.js';
import { backOffMs } from '../../waiting/index.js';

/** Beyond so many a member forgets everything instead. */
const MOST_KEYS = 1000;
/** Pauses do not grow: a member that comes back serves deleted values until it is asked again. */
const BACK_OFF = { backoffMs: 1000, maxBackoffMs: 1000 };

/** What {@link Deletes} works with. */
export interface DeletesOptions {
  readonly clock: Clock;
  readonly random: (() => number) | undefined;
  /** Asks a member to forget keys, `null` for all, and waits until it did. */
  readonly tell: (member: NodeId, keys: readonly string[] | null) => Promise<unknown>;
  readonly isMember: (id: NodeId) => boolean;
  readonly onError: (error: unknown) => void;
}

/** Makes every member forget what was deleted. A member that does not confirm is asked again within a second. */
export class Deletes {
  readonly #options: DeletesOptions;
  /** What members have not confirmed; `null` stands for all keys. */
  readonly #missed = new Map<NodeId, Set<string> | null>();
  #cancel: Cancel | null = null;
  #closed = false;

  constructor(options: DeletesOptions) {
    this.#options = options;
  }

  /** The members that have not confirmed all. */
  get behind(): readonly NodeId[] {
    return [...this.#missed.keys()];
  }

  /** Resolves when the member has confirmed, or could not. */
  async tell(member: NodeId, keys: ReadonlySet<string> | null): Promise<void> {
    try {
      await this.#options.tell(member, keys && [...keys]);
    } catch (error) {
      if (this.#closed) return;
      this.#miss(member, keys);
      this.#options.onError(error);
    }
  }

  close(): void {
    this.#closed = true;
    this.#cancel?.();
  }

  #miss(member: NodeId, keys: ReadonlySet<string> | null): void {
    const missed = this.#missed.get(member);
    const all = missed === null || keys === null ? null : new Set([...(missed ?? []), ...keys]);
    this.#missed.set(member, all !== null && all.size > MOST_KEYS ? null : all);
    const { clock, random } = this.#options;
    this.#cancel ??= clock.after(backOffMs(BACK_OFF, 1, random), () => void this.#retry());
  }

  async #retry(): Promise<void> {
    this.#cancel = null;
    const missed = [...this.#missed].filter(([member]) => this.#options.isMember(member));
    this.#missed.clear();
    await Promise.all(missed.map(([member, keys]) => this.tell(member, keys)));
  }
}
