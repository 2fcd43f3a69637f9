import { isQuorateError, systemRandom } from '../../core/index.js';
import type { StateClient } from '../../state/index.js';
import type { storeState } from './state.js';

/** Grants a lease, and resolves with its id. */
export type GrantLease = (ttlMs: number, signal?: AbortSignal) => Promise<string>;

/**
 * Grants leases whose ids count up from a random number. The log would number them by their index, and so would a new cluster in its place:
 * an old owner would then renew the lease of another.
 */
export function granting(client: Pick<StateClient<typeof storeState>, 'with'>, random = systemRandom): GrantLease {
  let last: number | undefined;
  return async (ttlMs, signal) => {
    last ??= Math.floor((1 + random()) * 2 ** 48);
    for (;;) {
      try {
        return await client.with({ signal }).grant(ttlMs, String(++last));
      } catch (error) {
        if (!isQuorateError(error, 'lease-exists')) throw error;
      }
    }
  };
}
