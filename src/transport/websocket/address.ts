import { InvalidOptionError } from '../../core/errors.ts';

/**
 * The default ping interval. Pings stop proxies from closing a WebSocket after 30 to 60 s of idle time. They also
 * detect lost connections outside Node.js, where TCP keep-alive cannot be enabled.
 */
export const PING_INTERVAL_MS = 25_000;

/**
 * Returns the address of a WebSocket in canonical form.
 *
 * @throws InvalidOptionError naming `option`
 */
export function checkUrl(option: string, address: unknown): string {
  const url = typeof address === 'string' && URL.canParse(address) ? new URL(address) : null;
  if (url !== null && /^wss?:$/.test(url.protocol) && url.hash === '' && url.username === '') return url.href;
  throw new InvalidOptionError(option, address, 'a URL of the form ws://host:port/path or wss://host:port/path');
}
