import { pickOptions } from '../../core/index.js';
import { openMember, type MemberOptions } from '../../state/node.js';
import { stopOnSignals } from '../../waiting/shutdown.js';
import { openMemberBy, type StoreMember, type WithoutState } from '../embedded/replica.js';
import type { storeState } from '../embedded/state.js';

/** Options of {@link openStore}: those of `openMember`, without a state. */
export type OpenStoreOptions = WithoutState<MemberOptions<typeof storeState>>;

/**
 * Opens a member that keeps a replicated store: listens on TCP, keeps its journal in files, and serves clients. With itself as the only
 * member it works alone, for development.
 *
 * @throws whatever `openMember` of `quorate/state/node` throws
 */
export async function openStore(options: OpenStoreOptions): Promise<StoreMember> {
  const { stopOnSignals: stops, ...others } = options;
  const store = await openMemberBy(options, (settings) => openMember({ ...others, ...settings }));
  if (stops !== true) return store;
  const release = stopOnSignals(() => store.close(), pickOptions(options, 'onError log'));
  const close = store.close.bind(store);
  return Object.assign(store, { close: () => close().finally(release) });
}
