import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { lockDirectory } from '../../../storage/file/lock.ts';

/** Locks an agent's folder, and returns the function that unlocks it. */
export async function lock(directory: string): Promise<() => Promise<void>> {
  try {
    return await lockDirectory(directory);
  } catch (cause) {
    if (!isQuorateError(cause, 'journal-locked')) throw cause;
    const message = `another agent uses ${directory}; stop it first, or give this one a folder of its own`;
    throw new QuorateError('agent-running', message, { cause });
  }
}
