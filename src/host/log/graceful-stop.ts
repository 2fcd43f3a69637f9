import type { Clock } from '../../core/clock.ts';
import { watchTimeout } from '../../core/waiting/index.ts';

/** Lets a node finish its work, and then closes it. The signal of `finish` aborts after two election timeouts. */
export async function finishAndClose(
  node: { close(): Promise<void> },
  { clock, electionTimeoutMs }: { readonly clock: Clock; readonly electionTimeoutMs: number },
  finish: (signal: AbortSignal) => Promise<void>,
): Promise<void> {
  const deadline = new AbortController();
  const giveUp = (): void => deadline.abort();
  const cancel = watchTimeout({ clock, timeoutMs: 2 * electionTimeoutMs }, giveUp, giveUp);
  try {
    await Promise.resolve(); // lets the proposals of this tick reach the machine first
    await finish(deadline.signal);
  } finally {
    cancel();
    await node.close();
  }
}
