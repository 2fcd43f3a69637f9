/**
 * The replicated store from `quorate/coordination` on custom transports and journals, for browsers and simulations.
 * Also has the features that other engines lack. Runs anywhere.
 *
 * @module coordination/embedded
 */
export { storeStatus } from '../../services/coordination/embedded/access.ts';
export {
  openStoreClient,
  type StoreClient,
  type StoreClientOptions,
} from '../../services/coordination/embedded/client.ts';
export { openStoreReplica, openStoreReplicaOn } from '../../services/coordination/embedded/replica.ts';
export type { StoreMember, StoreReplicaOptions } from '../../services/coordination/embedded/replica.ts';
export type { StoreLimits } from '../../services/coordination/embedded/quota.ts';
export type { MemberStatus } from '../../replication/state/cluster/status.ts';
export type { StoreContents, StoreStatus } from '../../services/coordination/embedded/service.ts';
export { listAt, transact } from '../../services/coordination/embedded/transact.ts';
export type {
  StoreCondition,
  StoreStep,
  StoreTransaction,
  TransactionOutcome,
} from '../../services/coordination/embedded/transact.ts';
