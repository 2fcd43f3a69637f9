import { checkOptionKeys, pickOptions } from '../../../core/options.ts';
import { closeOnSignals } from '../../../core/waiting/close-on-signals.ts';
import type { BackupCall } from '../../../replication/state/node/backup.ts';
import { connect, CONNECT_KEYS, type ConnectOptions } from '../../../replication/state/node/connect.ts';
import {
  MEMBER_KEYS,
  openMember,
  pickMemberOptions,
  type MemberOptions,
} from '../../../replication/state/node/member.ts';
import type { InStatefulSet } from '../../../replication/state/node/stateful-set.ts';
import { toStoreClient, type StoreClient } from '../embedded/client.ts';
import type { StoreLimits } from '../embedded/quota.ts';
import { GROUP, logLimits, openStoreMember, type StoreMember, type WithoutState } from '../embedded/replica.ts';
import { storeState } from '../embedded/state.ts';
import { defaultMaxBytes, createHeapMeter } from './heap.ts';

/** Options of {@link openStore}: the options of `openMember`, except `state`. */
export type OpenStoreOptions = WithoutState<MemberOptions<typeof storeState>> & StoreLimits;

/**
 * Opens a member that hosts a replicated store: listens on TCP, keeps its journal in files, and serves clients. It can
 * also run as the only member, for development.
 *
 * - Without `stopOnSignals`, SIGINT and SIGTERM close the store unless the program has its own handler for the signal.
 * - The default quota grows. With `openStore`, it starts at a quarter of the heap, and is never below the current size.
 *   Beyond that, the member warns and raises it, up to 2 GiB, while the process uses less than three quarters of its
 *   heap. Leases and old values may use free heap too. An explicit `maxBytes` is fixed. `openStoreReplica` cannot
 *   measure the heap, so it defaults to 2 GiB.
 * - Listings and watches are paginated at 1 MiB, so their size is unlimited. All pages of a listing show the same
 *   revision. If that revision is compacted meanwhile, `list` starts over, and rejects with `unavailable` after five
 *   attempts. The response to `transact`, or to a range request through an etcd gateway that runs on a client, must fit
 *   in one message.
 *
 * @throws whatever `openMember` from `quorate/state/node` throws
 */
export async function openStore(options: OpenStoreOptions | InStatefulSet<OpenStoreOptions>): Promise<StoreMember> {
  checkOptionKeys('openStore', options, `${MEMBER_KEYS} maxBytes`);
  const optionsWithLimit = { ...options, maxBytes: options.maxBytes ?? defaultMaxBytes() };
  const memberOptions = { ...pickMemberOptions(options), stopOnSignals: false };
  const store = await openStoreMember(
    optionsWithLimit,
    (settings) => openMember({ ...memberOptions, ...logLimits(optionsWithLimit), ...settings }),
    optionsWithLimit.maxBytes === options.maxBytes ? undefined : createHeapMeter(),
  );
  return closeOnSignals(store, options);
}

/** Options of {@link connectStore}: the options of `connect`, except `state`. */
export type ConnectStoreOptions = Omit<ConnectOptions<typeof storeState>, 'state'>;

/** A client of a store over TCP. Made by {@link connectStore}. */
export interface ConnectedStore extends StoreClient, BackupCall {}

/**
 * Connects over TCP to the members of an embedded store. Resolves without waiting for a leader: the first request finds
 * the leader.
 *
 * @throws whatever `connect` from `quorate/state/node` throws
 */
export async function connectStore(options: ConnectStoreOptions): Promise<ConnectedStore> {
  checkOptionKeys('connectStore', options, CONNECT_KEYS);
  const client = await connect({ group: GROUP, ...pickOptions(options, CONNECT_KEYS), state: storeState });
  return Object.assign(toStoreClient(client, options), { backUp: client.backUp.bind(client) });
}
