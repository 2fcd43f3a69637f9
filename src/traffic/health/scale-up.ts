/**
 * Tracks which servers belong to a scale-up: they were added on top of a running fleet, and have not proved healthy
 * yet. Their failed checks say nothing about the fleet's health. Those of a server that replaces another do.
 */
export class ScaleUp {
  /** The servers that were added to the running fleet, until they prove healthy. */
  readonly #unproven = new Set<string>();
  /** Those of them that exceed the established size, oldest first. */
  readonly #surplus = new Set<string>();
  /** The size of the fleet before the additions; 0 until a server has proved healthy. */
  #establishedSize = 0;

  has(node: string): boolean {
    return this.#surplus.has(node);
  }

  /** @param size - the number of servers, including this one */
  added(node: string, size: number): void {
    if (this.#establishedSize === 0) return;
    this.#unproven.add(node);
    if (size - this.#surplus.size > this.#establishedSize) this.#surplus.add(node);
  }

  /** Returns the server that now counts as the replacement of the removed one, if any. */
  removed(node: string, size: number): string | undefined {
    this.#unproven.delete(node);
    this.#surplus.delete(node);
    const [replacement] = size - this.#surplus.size < this.#establishedSize ? this.#surplus : [];
    if (replacement !== undefined) this.#surplus.delete(replacement);
    return replacement;
  }

  /** Records that a healthy server has passed a check. */
  proved(node: string, size: number): void {
    this.#unproven.delete(node);
    this.#surplus.delete(node);
    // In the middle of a deploy, a smaller fleet is only waiting for its next replacement.
    this.#establishedSize = Math.max(size - this.#surplus.size, this.#unproven.size > 0 ? this.#establishedSize : 0);
  }
}
