/**
 * Opens what the parent of this process asks for in its first message, says `ready`, and ends with the parent. SIGTERM closes in good order.
 *
 * @param open - resolves with what closes it
 */
export function serveParent<Start extends { readonly name: string }>(
  open: (start: Start) => Promise<() => Promise<void>>,
): void {
  process.once('message', (start: Start) => {
    const opened = open(start);
    opened.then(
      () => tellParent('ready'),
      (error: unknown) => {
        process.stderr.write(`${start.name}: ${String(error)}\n`);
        process.exit(1);
      },
    );
    process.once('SIGTERM', () => void opened.then((close) => close()).finally(() => process.exit(0)));
  });
  process.on('disconnect', () => process.exit(1)); // the parent is gone, perhaps killed: do not outlive it
  process.on('SIGINT', () => {}); // Ctrl-C reaches every process of the terminal; the parent sees to the end of this one
}

/** Tells the parent something, which may be gone. */
export function tellParent(message: unknown): void {
  process.send?.(message, undefined, {}, () => {});
}
