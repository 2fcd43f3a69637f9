/**
 * Runs in a child process: opens the service described by the parent's first message, replies `ready`, and exits when
 * the parent does. SIGTERM triggers a graceful shutdown.
 *
 * @param open - resolves with a function that closes the service
 */
export function serveParent<Start extends { readonly name: string }>(
  open: (start: Start) => Promise<() => Promise<void>>,
): void {
  process.once('message', (start: Start) => {
    const opened = open(start);
    opened.then(
      () => sendToParent('ready'),
      (error: unknown) => {
        process.stderr.write(`${start.name}: ${String(error)}\n`);
        process.exit(1);
      },
    );
    process.once('SIGTERM', () => void opened.then((close) => close()).finally(() => process.exit(0)));
  });
  process.on('disconnect', () => process.exit(1)); // the parent is gone, perhaps killed: do not outlive it
  process.on('SIGINT', () => {}); // Ctrl-C signals the whole process group; let the parent stop this process
}

/** Sends a message to the parent. Does nothing if the parent has exited. */
export function sendToParent(message: unknown): void {
  process.send?.(message, undefined, {}, () => {});
}
