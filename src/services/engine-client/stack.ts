/** Prepares the stack of a handler's error for storage, so that the status page can show it in another process. */
import { tryOrUndefined } from '../../core/callback-results.ts';
import { isError } from '../../core/reason.ts';
import { storableReason } from '../../engines/sql/table.ts';

/** The message is stored elsewhere, so it must not crowd out the frames. */
const MAX_HEADING_LENGTH = 120;

/** Returns the start of an error's message and its first frames; `undefined` if it has no frames. */
export function storableStack(error: unknown): string | undefined {
  const [heading = '', ...lines] = (isError(error) && tryOrUndefined(() => error.stack?.split('\n'))) || [];
  const frames = lines.filter((line) => /^\s+at /.test(line));
  if (frames.length === 0) return undefined;
  const full = [heading.slice(0, MAX_HEADING_LENGTH), ...frames].join('\n');
  const stored = storableReason(full);
  return stored.length < full.length ? withoutLastFrame(stored) : stored;
}

/** Shortens a stack by one line; `undefined` if no frame would be left. */
export function withoutLastFrame(stack: string): string | undefined {
  const lines = stack.split('\n').slice(0, -1);
  return lines.length > 1 ? lines.join('\n') : undefined;
}
