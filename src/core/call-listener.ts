/** Calls listeners. If one throws, its error is rethrown later as an uncaught error, and the caller continues. */
export function callListeners(emit: () => void): void {
  try {
    emit();
  } catch (error) {
    queueMicrotask(() => {
      throw error;
    });
  }
}
