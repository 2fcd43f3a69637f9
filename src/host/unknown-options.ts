import { unknownOptions } from '../core/internal.js';

/** How many warnings are remembered, so that they are not repeated. */
const MAX_WARNINGS = 100;

const warned = /* @__PURE__ */ new Set<string>();

/** Whether a name is another one but for case, and for one letter that is missing, extra, wrong or swapped with the next. */
export function isTypoOf(name: string, meant: string): boolean {
  const [a, b] = [name.toLowerCase(), meant.toLowerCase()];
  let i = 0;
  while (i < a.length && a[i] === b[i]) i++;
  const isSame = (inA: number, inB: number): boolean => a.slice(i + inA) === b.slice(i + inB);
  return isSame(1, 0) || isSame(0, 1) || isSame(1, 1) || (a[i] === b[i + 1] && a[i + 1] === b[i] && isSame(2, 2));
}

/** The known name of which this one is a typo, or the beginning. */
function misspelled(name: string, known: readonly string[]): string | undefined {
  return known.find((other) => isTypoOf(name, other)) ?? known.find((other) => other.startsWith(name));
}

/**
 * As `checkOptionNames`, for calls to which programs may pass extra keys: a warning of the process, once for each name, where the platform
 * has such warnings. It does not tell the value.
 */
export function warnOfUnknownOptions(call: string, options: object, names: Readonly<Record<string, true>>): void {
  for (const message of unknownOptions(call, Object(options) as object, names, misspelled)) {
    if (warned.has(message)) continue;
    if (warned.size === MAX_WARNINGS) warned.delete(warned.values().next().value!);
    warned.add(message);
    const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
    process?.emitWarning?.(message, { type: 'QuorateWarning', code: 'unknown-option' });
  }
}
