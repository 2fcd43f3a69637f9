/** Reads the first message at or after a sequence. Resolves with `null` if there is none. */
type ReadNext<Message> = (from: number) => Promise<Message | null>;

/**
 * Finds the last message before the sequence number `before`, on a server that can only search forwards. It takes one
 * request if there is no earlier message, and two if there is exactly one. Otherwise it takes about 2 log(d) requests,
 * where d is the gap in sequence numbers between the result and `before`.
 *
 * @returns `null` if there is none; `undefined` if the server has no message at or after `before`, and so may be stale
 */
export async function lastBefore<Message extends { readonly sequence: number }>(
  readNext: ReadNext<Message>,
  before: number,
): Promise<Message | null | undefined> {
  let found: Message | null = null;
  for (let requests = 0; requests < 2; requests++) {
    const message: Message | null = await readNext((found?.sequence ?? 0) + 1);
    if (message === null) return undefined;
    if (message.sequence >= before) return found;
    found = message;
  }
  // Invariant: no message lies in [`end`, `before`). Search backwards in exponentially growing steps, and switch to
  // binary search once a step would pass the midpoint.
  for (let end = before, step = 2; found!.sequence + 1 < end; step *= 4) {
    const from = Math.max(end - step, Math.ceil((found!.sequence + end) / 2));
    const message = await readNext(from);
    if (message === null) return undefined;
    if (message.sequence < before) found = message;
    else end = from;
  }
  return found;
}
