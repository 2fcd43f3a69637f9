import { connect, type ConnectOptions } from '../../state/node.js';
import { storeOf } from '../embedded/client.js';
import { GROUP } from '../embedded/replica.js';
import { storeState } from '../embedded/state.js';
import type { CoordinationStore } from '../store.js';

/** Options of {@link connectStore}: those of `connect`, without a state. */
export type ConnectStoreOptions = Omit<ConnectOptions<typeof storeState>, 'state'>;

/**
 * Connects over TCP with the members that keep a store. Resolves at once: the first call finds the leader.
 *
 * @throws whatever `connect` of `quorate/state/node` throws
 */
export async function connectStore(options: ConnectStoreOptions): Promise<CoordinationStore> {
  const client = await connect({ group: GROUP, ...options, state: storeState });
  return storeOf(client, options);
}
