/** Finds the known name that a misspelled one stands for. */

/** If one of these options is misspelled, a port, connection or file is left unprotected. */
const SECURITY_OPTIONS: readonly string[] = ['secret', 'tls', 'token', 'keys', 'password', 'encryption'];

/** Maps other libraries' option names, in lowercase and without a unit, to ours. */
const SYNONYMS: Readonly<Record<string, string>> = {
  ssl: 'tls',
  pass: 'password',
  pwd: 'password',
  user: 'username',
  encrypted: 'encryption',
  secret: 'signer',
  dir: 'directory',
  meta: 'metadata',
  jobid: 'id',
  startafter: 'runAt',
  expectedversion: 'expected',
  ifversion: 'ifRevision',
  maxage: 'ttlMs',
  retries: 'maxAttempts',
  maxretries: 'maxAttempts',
  healthcheck: 'checks',
};

const UNIT = /_(in_)?(ms|millis|milliseconds|s|secs?|seconds|mins?|minutes|hrs|hours|days|bytes|[kmg]i?b)$/;

/** Splits a name in camel, snake or kebab case into lowercase words, without a trailing unit. */
function wordsOf(name: string): string[] {
  return name
    .replace(/-|(?<=[a-z])(?=[A-Z])/g, '_')
    .toLowerCase()
    .replace(UNIT, '')
    .split('_');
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
  const findClose = (names: readonly string[], isClose: (a: string, b: string) => boolean): string | undefined =>
    names.find((name) => isClose(stem, wordsOf(name).join('')) || isClose(key.toLowerCase(), name.toLowerCase()));
  const misspelled = findClose(knownKeys, (a, b) => a === b) ?? findClose(knownKeys, isTypoOf);
  // A looser match counts only if it would set an option that is missing. `ssl: false` sets nothing.
  if (misspelled !== undefined || (!options[key] && options[key] !== 0)) return misspelled;
  const missing = knownKeys.filter((name) => options[name] === undefined).sort((a, b) => a.length - b.length);
  const similar =
    missing.find((name) => name === SYNONYMS[stem]) ??
    findClose(missing, (a, b) => b.length >= 8 && isWithinEditDistance(a, b, 2));
  if (similar !== undefined) return similar;
  // A quantity without its qualifier, such as `timeout` for `callTimeoutMs`.
  if (typeof options[key] === 'number')
    return missing.find((name) => wordsOf(name).some((_, at, words) => words.slice(at).join('') === stem));
  return suggestName(
    key,
    missing.filter((name) => SECURITY_OPTIONS.includes(name)),
  );
}

/** Whether a word has one typo. A short word with one other letter is usually another word, such as `mode` and `node`. */
function isTypoOf(word: string, intended: string): boolean {
  const lettersOf = (text: string): string => text.split('').sort().join('');
  const isOtherWord = word.length <= 4 && word.length === intended.length && lettersOf(word) !== lettersOf(intended);
  return intended.length >= 3 && !isOtherWord && isWithinEditDistance(word, intended, 1);
}

/**
 * Suggests the name that was probably meant. Prefers at most one typo, then the shortest substring match, then two
 * typos.
 */
export function suggestName(name: string, knownKeys: readonly string[]): string | undefined {
  const normalize = (text: string): string => text.toLowerCase().replace(/[-_]/g, '');
  const target = normalize(knownKeys.find((key) => key === SYNONYMS[normalize(name)]) ?? name);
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
