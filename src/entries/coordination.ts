/**
 * Distributed locks, leader election, service discovery and shared settings. They use the embedded store, or a store
 * that you already run. Runs anywhere.
 *
 * @module coordination
 */
export { Barrier } from '../services/coordination/recipes/barrier.js';
export type { StoreOptions } from '../services/coordination/background.js';
export { createStore } from '../services/coordination/create-store.js';
export type { LockOptions, LockRunOptions } from '../services/coordination/waits.js';
export { Election, type ElectionRunOptions } from '../services/coordination/recipes/election.js';
export type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../services/coordination/engine.js';
export { StoredEntry, type Entry } from '../services/coordination/entry.js';
export { unavailableError } from '../io/client/errors.js';
export { conflictError, notHeldError, SessionLostError } from '../services/coordination/errors.js';
export { Fence, type Fenced, type FenceState } from '../services/coordination/recipes/fence.js';
export type { Grant } from '../services/coordination/recipes/grant.js';
export { IdBlocks, type IdBlock, type IdBlocksOptions } from '../services/coordination/recipes/id-blocks.js';
export { HeldLocks, lockAll } from '../services/coordination/recipes/lock-all.js';
export { memoryStore, type MemoryStoreOptions } from '../services/coordination/memory-engine.js';
export { Mutex, type MutexOptions } from '../services/coordination/recipes/mutex.js';
export { NodeNumbers } from '../services/coordination/recipes/node-numbers.js';
export type { NodeNumber, NodeNumbersOptions } from '../services/coordination/recipes/node-numbers.js';
export type { Holder, OwnerOptions } from '../services/coordination/recipes/queue.js';
export { QueueLock } from '../services/coordination/recipes/queue-lock.js';
export { ReadWriteLock } from '../services/coordination/recipes/read-write-lock.js';
export { MemberRegistry } from '../services/coordination/recipes/member-registry.js';
export type { Registration } from '../services/coordination/recipes/registration.js';
export { Registry } from '../services/coordination/recipes/registry.js';
export type { RegistryEndpointsOptions, RegistryOptions } from '../services/coordination/recipes/registry.js';
export { Semaphore } from '../services/coordination/recipes/semaphore.js';
export type {
  RegisteredInstance,
  ServiceInstance,
  ServiceRegistration,
  ServiceRegistry,
} from '../services/coordination/recipes/service-instance.js';
export type { ServerStoreOptions } from '../services/coordination/server.js';
export type { Session, SessionOptions } from '../services/coordination/session.js';
export { Settings } from '../services/coordination/recipes/settings.js';
export type {
  SetOptions,
  SettingsCache,
  SettingsOptions,
  SettingsVersion,
} from '../services/coordination/recipes/settings.js';
export type {
  CoordinationStore,
  Enqueued,
  EnqueueOptions,
  Guard,
  Listing,
  ListOptions,
  PutOptions,
  StoreCapabilities,
  WatchEvent,
  WatchOptions,
  WriteOptions,
} from '../services/coordination/store.js';
export type { EngineTlsOptions } from '../io/client/tls.js';
export type { ChangesAfter, StoreChange } from '../services/coordination/watches.js';
export type { TaskState } from '../services/coordination/recipes/tasks/record.js';
export type { TaskFailure } from '../services/coordination/recipes/tasks/rules.js';
export type { Task } from '../services/coordination/recipes/tasks/task.js';
export { Tasks } from '../services/coordination/recipes/tasks/tasks.js';
export type {
  AddTaskOptions,
  TasksOptions,
  TaskStatus,
  WorkOptions,
} from '../services/coordination/recipes/tasks/tasks.js';
