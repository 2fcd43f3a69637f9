/**
 * Test files share workers. An object that one file leaves open would keep running on the real clock, and could warn
 * during another file's test. So its timers are cancelled when its file ends.
 */
import { systemClock } from '../../src/core/system.ts';

const pending = new Set<() => void>();
const { after } = systemClock;

systemClock.after = (ms, callback) => {
  const clear = after(ms, () => (pending.delete(cancel), callback()));
  const cancel = (): void => void (pending.delete(cancel), clear());
  pending.add(cancel);
  return cancel;
};

/** Cancels all pending timers of `systemClock`. */
export function cancelLeftoverTimers(): void {
  for (const cancel of pending) cancel();
}
