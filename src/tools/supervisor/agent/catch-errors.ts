/**
 * Runs an action and returns its error, if any, so that a failure such as a full disk does not block the agent's other
 * work.
 */
export function catchErrors(action: () => void): unknown[] {
  try {
    action();
    return [];
  } catch (error) {
    return [error];
  }
}
