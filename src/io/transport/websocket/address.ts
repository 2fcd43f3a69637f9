import { InvalidOptionError } from '../../../base/core/errors.js';

/**
 * The default ping interval. Pings are needed because proxies close WebSockets that are idle for 30 to 60 s, and only
 * Node.js detects a lost connection by itself.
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
