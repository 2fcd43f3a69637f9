import { concatenate } from './mutate.ts';
import { tryInput } from './run.ts';
import type { Target } from './target.ts';

/** The maximum number of candidates tried while shrinking an input. */
const MAX_TRIES = 20_000;

/** Shrinks a failing input by removing ranges and zeroing bytes, as long as it fails in the same way. */
export async function minimise(target: Target, input: Uint8Array): Promise<Uint8Array> {
  const kind = await kindOf(target, input);
  let tries = 0;
  const fails = async (candidate: Uint8Array): Promise<boolean> =>
    tries++ < MAX_TRIES && (await kindOf(target, candidate)) === kind;
  let best = input;
  for (let before = -1; before !== best.length && tries < MAX_TRIES;) {
    before = best.length;
    best = await removeRanges(best, fails);
  }
  return replaceBytes(best, fails);
}

async function removeRanges(input: Uint8Array, fails: (input: Uint8Array) => Promise<boolean>): Promise<Uint8Array> {
  let best = input;
  for (let size = Math.max(1, best.length >> 1); size >= 1; size >>= 1) {
    for (let at = 0; at < best.length;) {
      const shorter = concatenate([best.subarray(0, at), best.subarray(at + size)]);
      if (await fails(shorter)) best = shorter;
      else at += size;
    }
  }
  return best;
}

async function replaceBytes(input: Uint8Array, fails: (input: Uint8Array) => Promise<boolean>): Promise<Uint8Array> {
  let best = input;
  for (let at = 0; at < best.length; at++) {
    if (best[at] === 0) continue;
    const plainer = best.slice();
    plainer[at] = 0;
    if (await fails(plainer)) best = plainer;
  }
  return best;
}

/** Classifies a failure by its error name and its message up to the first colon, ignoring numbers. */
async function kindOf(target: Target, input: Uint8Array): Promise<string | null> {
  const outcome = await tryInput(target, input);
  if (!(outcome instanceof Error)) return null;
  return `${outcome.name}: ${outcome.message.split(':')[0]!.replace(/\d+/g, '0')}`;
}
