/** The results that a server causes while it restarts. `OutlierEjection` recognizes them by identity. */
import type { PlatformError } from '../../core/network-errors.ts';
import { causesOf } from '../../core/reason.ts';
import type { RequestResult } from '../balancer.ts';

export const CONNECTION_REFUSED: RequestResult = { failed: true, aborted: false };
export const CONNECTION_RESET: RequestResult = { failed: true, aborted: false };

/** Returns `undefined` unless the server has refused or reset the connection. */
export function connectionFailureOf(error: unknown): RequestResult | undefined {
  for (const { code } of causesOf(error) as PlatformError[]) {
    if (code === 'ECONNREFUSED' || code === 'ConnectionRefused') return CONNECTION_REFUSED;
    if (code === 'ECONNRESET' || code === 'EPIPE' || code === 'UND_ERR_SOCKET') return CONNECTION_RESET;
  }
  return undefined;
}
