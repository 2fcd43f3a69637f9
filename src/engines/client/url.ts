import { InvalidOptionError } from '../../core/errors.ts';

/** Matches a URL whose password has an unescaped `/` or `?`. A parser would misread `user:password` as `host:port`. */
const UNESCAPED_PASSWORD = /^[a-z]+:\/\/[^@/?[,:]*:(?!\d*[/?,])[^@/?]*[/?].*@/s;

/**
 * Validates a server URL and returns it.
 *
 * @param schemes - the allowed URL schemes
 * @throws InvalidOptionError, which does not show passwords
 */
export function checkUrl(url: unknown, schemes: readonly string[]): string {
  const hasScheme = typeof url === 'string' && schemes.includes(/^([a-z]+):\/\//.exec(url)?.[1] ?? '');
  if (hasScheme && !UNESCAPED_PASSWORD.test(url)) return url;
  throw urlError(url, schemes[0]!);
}

/** The error for a URL that cannot be parsed. */
export function urlError(url: unknown, scheme: string): InvalidOptionError {
  const allowed = `a url such as ${scheme}://user:password@host:port, with the password encoded by encodeURIComponent`;
  return new InvalidOptionError('url', withoutPassword(url), allowed);
}

/** Redacts the credentials in a URL, for error messages. */
export function withoutPassword(url: unknown): unknown {
  return typeof url === 'string' ? url.replace(/^.*@/s, '...@') : url;
}
