/** Protection against cross-site request forgery (CSRF), based on the headers that browsers add. */
import { QuorateError } from '../../core/errors.ts';

/** The request's host, including the port. */
export function hostOf({ headers, url }: Request): string {
  return headers.get('host') ?? new URL(url).host;
}

/** Whether a request has a header that browsers add and scripts cannot remove. Every browser POST has one. */
export function isFromBrowser({ headers }: Request): boolean {
  return headers.has('origin') || headers.has('sec-fetch-site');
}

/**
 * Prevents CSRF: rejects a request that `Sec-Fetch-Site` marks as cross-site. Browsers send that header only over HTTPS
 * and on loopback, so also require JSON, or use {@link checkOrigin}.
 *
 * @throws QuorateError with code `cross-site`
 */
export function checkSite({ headers }: Request): void {
  const site = headers.get('sec-fetch-site') ?? 'none';
  if (site !== 'none' && site !== 'same-origin') throw crossSiteError();
}

/**
 * Like {@link checkSite}, for servers that accept any content type. Without `Sec-Fetch-Site`, `Origin` must match the
 * host.
 *
 * @throws QuorateError with code `cross-site`
 */
export function checkOrigin(request: Request): void {
  if (request.headers.has('sec-fetch-site')) return checkSite(request);
  const origin = request.headers.get('origin')?.toLowerCase();
  if (origin !== undefined && origin.replace(/^https?:\/\//, '') !== hostOf(request).toLowerCase())
    throw crossSiteError();
}

function crossSiteError(): QuorateError {
  return new QuorateError('cross-site', 'cross-site requests from browsers are not allowed');
}
