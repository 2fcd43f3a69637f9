/** A timeout that only a failure reaches, even on a busy machine. */
export const PATIENCE_MS = 120_000;

export const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** Polls `holds` until it returns a truthy value, and resolves with that value. */
export async function until(what, holds, ms = PATIENCE_MS) {
  for (const end = Date.now() + ms; ; await sleep(100)) {
    const found = await holds();
    if (found) return found;
    if (Date.now() > end) throw new Error(`not within ${ms / 1000} s: ${what}`);
  }
}
