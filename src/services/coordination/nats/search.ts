/** Reads the first message from a sequence on; `null` for none. */
type Next<Message> = (from: number) => Promise<Message | null>;

/**
 * Finds the last message before a sequence on a server that reads only forwards. Takes one request if there is none, two if there is one, and
 * otherwise about twice the logarithm of its distance: however many messages there are before it.
 *
 * @returns `null` for none; `undefined` if the server has shown no message from that sequence on, so that it may be behind
 */
export async function lastBefore<Message extends { readonly sequence: number }>(
  next: Next<Message>,
  before: number,
): Promise<Message | null | undefined> {
  let found: Message | null = null;
  for (let asked = 0; asked < 2; asked++) {
    const message: Message | null = await next((found?.sequence ?? 0) + 1);
    if (message === null) return undefined;
    if (message.sequence >= before) return found;
    found = message;
  }
  // There is none from `end` to `before`. The steps back grow until they would pass the middle.
  for (let end = before, step = 2; found!.sequence + 1 < end; step *= 4) {
    const from = Math.max(end - step, Math.ceil((found!.sequence + end) / 2));
    const message = await next(from);
    if (message === null) return undefined;
    if (message.sequence < before) found = message;
    else end = from;
  }
  return found;
}
