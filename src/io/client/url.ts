import { InvalidOptionError } from '../../base/core/errors.js';

/** A password with `/` or `?` in it: its beginning would be taken for a port, and the user for the host. */
const CUT_PASSWORD = /^[a-z]+:\/\/[^@/?[,:]*:(?!\d*[/?,])[^@/?]*[/?].*@/s;

/** @param schemes - those that the url may have @throws InvalidOptionError, which does not show passwords */
export function checkUrl(url: unknown, schemes: readonly string[]): string {
  const hasScheme = typeof url === 'string' && schemes.includes(/^([a-z]+):\/\//.exec(url)?.[1] ?? '');
  if (hasScheme && !CUT_PASSWORD.test(url)) return url;
  throw urlError(url, schemes[0]!);
}

/** The error for a url that cannot be read. */
export function urlError(url: unknown, scheme: string): InvalidOptionError {
  const allowed = `a url such as ${scheme}://user:password@host:port, with the password encoded by encodeURIComponent`;
  return new InvalidOptionError('url', withoutPassword(url), allowed);
}

/** A url as errors may show it. */
export function withoutPassword(url: unknown): unknown {
  return typeof url === 'string' ? url.replace(/^.*@/s, '...@') : url;
}
