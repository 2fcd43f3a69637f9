/** Resolves in the next turn of the event loop, when all promises that can settle have settled. */
export const nextTurn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
