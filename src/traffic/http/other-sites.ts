import { QuorateError } from '../../base/core/errors.js';

/** For which host a request is, with its port. */
export function hostOf({ headers, url }: Request): string {
  return headers.get('host') ?? new URL(url).host;
}

/** Whether a request has a header that browsers add, and pages cannot remove. Every POST of a page has one. */
export function isFromBrowser({ headers }: Request): boolean {
  return headers.has('origin') || headers.has('sec-fetch-site');
}

/**
 * Refuses a request of which the browser says that a page of another site made it. Browsers say so only over HTTPS and on loopback, so
 * also demand JSON, or use {@link checkOrigin}.
 *
 * @throws QuorateError with code `cross-site`
 */
export function checkSite({ headers }: Request): void {
  const site = headers.get('sec-fetch-site') ?? 'none';
  if (site !== 'none' && site !== 'same-origin') throw crossSite();
}

/**
 * As {@link checkSite}, for servers that take bodies of any type: where the browser does not name the site, `Origin` must be the host.
 *
 * @throws QuorateError with code `cross-site`
 */
export function checkOrigin(request: Request): void {
  if (request.headers.has('sec-fetch-site')) return checkSite(request);
  const origin = request.headers.get('origin')?.toLowerCase();
  if (origin !== undefined && origin.replace(/^https?:\/\//, '') !== hostOf(request).toLowerCase()) throw crossSite();
}

function crossSite(): QuorateError {
  return new QuorateError('cross-site', 'cross-site requests from browsers are not allowed');
}
