/** A state machine that counts up to 255 commands. */
export function counter() {
  let count = 0;
  return {
    apply: (commands: readonly unknown[]) => commands.map(() => ++count),
    snapshot: () => [Uint8Array.of(count)],
    async restore(chunks: AsyncIterable<Uint8Array>) {
      for await (const chunk of chunks) count = chunk[0] ?? count;
    },
  };
}
