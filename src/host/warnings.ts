import type { Clock } from '../core/index.js';

/** After how long the same problem is printed again, in milliseconds, and how many are remembered. */
const [AGAIN_MS, MAX_REMEMBERED] = [600_000, 100];

/**
 * Prints problems of work in the background, as Node.js prints its own warnings: for programs that do not listen to them. Prints the same text once
 * in ten minutes. Does nothing in browsers.
 */
export function warnings(clock: Clock): (message: string) => void {
  const printed = new Map<string, number>();
  return (message) => {
    const now = clock.now();
    if (now - (printed.get(message) ?? -Infinity) < AGAIN_MS) return;
    printed.delete(message); // to the end
    if (printed.size === MAX_REMEMBERED) printed.delete(printed.keys().next().value!);
    printed.set(message, now);
    const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
    process?.emitWarning?.(message, { type: 'QuorateWarning' });
  };
}
