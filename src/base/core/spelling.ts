/** Finds the known name that a misspelled one stands for. */

/** If one of these options is misspelled, a port, connection or file is left unprotected. */
const SECURITY_OPTIONS: readonly string[] = ['secret', 'tls', 'token', 'keys', 'password', 'encryption'];

/** Maps other libraries' option names to ours. */
const SYNONYMS: Readonly<Record<string, string>> = {
  ssl: 'tls',
  pass: 'password',
  pwd: 'password',
  user: 'username',
  encrypted: 'encryption',
  dir: 'directory',
  meta: 'metadata',
  startafter: 'runAt',
};

const UNIT = /^(ms|millis|milliseconds|s|secs?|seconds|mins|minutes|hours|days|bytes|[kmg]i?b)$/;

/** Splits a name in camel, snake or kebab case into lowercase words, without a trailing unit. */
function wordsOf(name: string): string[] {
  const words = name.split(/[-_]|(?<=[a-z])(?=[A-Z])/).map((word) => word.toLowerCase());
  return words.length > 1 && UNIT.test(words.at(-1)!) ? words.slice(0, -1) : words;
}

/**
 * Returns the option that an unknown key resembles. The caller refuses such a key, so this is stricter than
 * {@link suggestName}: it must not match a key that merely shares a word with an option.
 */
export function findIntendedOption(
  key: string,
  options: Readonly<Record<string, unknown>>,
  knownKeys: readonly string[],
): string | undefined {
  const stem = wordsOf(key).join('');
  const findWithinTypos = (typos: number, minLength: number): string | undefined =>
    knownKeys.find((name) => {
      const other = wordsOf(name).join('');
      const isClose = (a: string, b: string): boolean => b.length >= minLength && isWithinEditDistance(a, b, typos);
      return isClose(stem, other) || isClose(key.toLowerCase(), name.toLowerCase());
    });
  const misspelled = findWithinTypos(0, 0) ?? findWithinTypos(1, 3) ?? findWithinTypos(2, 8);
  // A looser match counts only if it would enable or set an option that is missing. `ssl: false` enables nothing.
  if (misspelled !== undefined || !options[key]) return misspelled;
  const missing = knownKeys.filter((name) => options[name] === undefined).sort((a, b) => a.length - b.length);
  const synonym = missing.find((name) => name === SYNONYMS[stem]);
  if (synonym !== undefined) return synonym;
  // A quantity without its qualifier, such as `timeout` for `callTimeoutMs`.
  if (typeof options[key] === 'number')
    return missing.find((name) => wordsOf(name).some((_, at, words) => words.slice(at).join('') === stem));
  return suggestName(
    key,
    missing.filter((name) => SECURITY_OPTIONS.includes(name)),
  );
}

/**
 * Suggests the name that was probably meant. Prefers at most one typo, then the shortest substring match, then two
 * typos.
 */
export function suggestName(name: string, knownKeys: readonly string[]): string | undefined {
  const normalize = (text: string): string => text.toLowerCase().replace(/[-_]/g, '');
  const target = Object.hasOwn(SYNONYMS, normalize(name)) ? SYNONYMS[normalize(name)]! : normalize(name);
  const contains = (whole: string, part: string): boolean => part.length > 2 && whole.includes(part);
  const byLength = [...knownKeys].sort((a, b) => a.length - b.length);
  const findWithinTypos = (typos: number): string | undefined =>
    byLength.find((other) => other.length > 2 * typos && isWithinEditDistance(target, normalize(other), typos));
  return (
    findWithinTypos(0) ??
    findWithinTypos(1) ??
    byLength.find((other) => contains(normalize(other), target) || contains(target, normalize(other))) ??
    findWithinTypos(2)
  );
}

/** Whether two strings differ by at most `typos` insertions, deletions, substitutions or transpositions. */
export function isWithinEditDistance(a: string, b: string, typos: number): boolean {
  if (a === b || typos === 0) return a === b;
  let i = 0;
  while (a[i] === b[i]) i++;
  const matchesAfterSkipping = (inA: number, inB: number): boolean =>
    isWithinEditDistance(a.slice(i + inA), b.slice(i + inB), typos - 1);
  return (
    matchesAfterSkipping(1, 0) ||
    matchesAfterSkipping(0, 1) ||
    matchesAfterSkipping(1, 1) ||
    (a[i] === b[i + 1] && a[i + 1] === b[i] && matchesAfterSkipping(2, 2))
  );
}
