import { onAbort } from '../../waiting/index.js';

/** Lets functions wait until something is so. */
export class Condition {
  readonly #waiting = new Set<() => void>();

  /** To be called when it may be so. */
  changed(): void {
    for (const look of this.#waiting) look();
  }

  /** @throws the reason of the signal */
  async until(isSo: () => boolean, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (isSo()) return;
    await new Promise<void>((resolve) => {
      const look = (): void => {
        if (!signal.aborted && !isSo()) return;
        this.#waiting.delete(look);
        unwatch();
        resolve();
      };
      const unwatch = onAbort(signal, look);
      this.#waiting.add(look);
    });
    signal.throwIfAborted();
  }
}
