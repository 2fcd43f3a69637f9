/**
 * The replicated store from `quorate/coordination` on custom transports and journals, for browsers and simulations.
 * Also has the features that other engines lack. Runs anywhere.
 *
 * @module coordination/embedded
 */
export { storeStatus } from '../../services/coordination/embedded/access.js';
export {
  openStoreClient,
  type StoreClient,
  type StoreClientOptions,
} from '../../services/coordination/embedded/client.js';
export { openStoreReplica, openStoreReplicaOn } from '../../services/coordination/embedded/replica.js';
export type { StoreMember, StoreReplicaOptions } from '../../services/coordination/embedded/replica.js';
export type { StoreLimits } from '../../services/coordination/embedded/quota.js';
export type { MemberStatus } from '../../replication/state/cluster/status.js';
export type { StoreContents, StoreStatus } from '../../services/coordination/embedded/service.js';
export { listAt, transact } from '../../services/coordination/embedded/transact.js';
export type {
  StoreCondition,
  StoreStep,
  StoreTransaction,
  TransactionOutcome,
} from '../../services/coordination/embedded/transact.js';
