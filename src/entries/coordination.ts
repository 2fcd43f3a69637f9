/**
 * Distributed locks, leader election, service discovery and shared settings. They use the embedded store, or a store
 * that you already run. Runs anywhere.
 *
 * @module coordination
 */
export { Barrier } from '../services/coordination/recipes/barrier.ts';
export type { StoreOptions } from '../services/coordination/background.ts';
export { createStore } from '../services/coordination/create-store.ts';
export type { LockOptions } from '../services/coordination/waits.ts';
export { Election } from '../services/coordination/recipes/election.ts';
export type { EngineSession, PutConditions, StoreEngine, WriteConditions } from '../services/coordination/engine.ts';
export { type Entry } from '../services/coordination/entry.ts';
export { unavailableError } from '../engines/client/errors.ts';
export { conflictError, notHeldError, SessionLostError } from '../services/coordination/errors.ts';
export { Fence, type Fenced, type FenceState } from '../services/coordination/recipes/fence.ts';
export type { Grant } from '../services/coordination/recipes/grant.ts';
export { IdBlocks, type IdBlock, type IdBlocksOptions } from '../services/coordination/recipes/id-blocks.ts';
export { HeldLocks, lockAll } from '../services/coordination/recipes/lock-all.ts';
export { memoryStore, type MemoryStoreOptions } from '../services/coordination/memory-engine.ts';
export { Mutex, type MutexOptions } from '../services/coordination/recipes/mutex.ts';
export { NodeNumbers } from '../services/coordination/recipes/node-numbers.ts';
export type { NodeNumber, NodeNumbersOptions } from '../services/coordination/recipes/node-numbers.ts';
export type { Holder, OwnerOptions } from '../services/coordination/recipes/queue.ts';
export { QueueLock } from '../services/coordination/recipes/queue-lock.ts';
export { ReadWriteLock } from '../services/coordination/recipes/read-write-lock.ts';
export { MemberRegistry } from '../services/coordination/recipes/member-registry.ts';
export type { Registration } from '../services/coordination/recipes/registration.ts';
export { Registry } from '../services/coordination/recipes/registry.ts';
export type { RegistryEndpointsOptions, RegistryOptions } from '../services/coordination/recipes/registry.ts';
export { Semaphore } from '../services/coordination/recipes/semaphore.ts';
export type {
  RegisteredInstance,
  ServiceInstance,
  ServiceRegistration,
  ServiceRegistry,
} from '../services/coordination/recipes/service-instance.ts';
export type { ServerStoreOptions } from '../services/coordination/server.ts';
export type { Session, SessionOptions } from '../services/coordination/session.ts';
export { Settings } from '../services/coordination/recipes/settings.ts';
export type {
  SetOptions,
  SettingsCache,
  SettingsOptions,
  SettingsVersion,
} from '../services/coordination/recipes/settings.ts';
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
} from '../services/coordination/store.ts';
export type { EngineTlsOptions } from '../engines/client/tls.ts';
export type { ChangesAfter, StoreChange } from '../services/coordination/watches.ts';
export type { TaskState } from '../services/coordination/recipes/tasks/record.ts';
export type { TaskFailure } from '../services/coordination/recipes/tasks/rules.ts';
export type { Task } from '../services/coordination/recipes/tasks/task.ts';
export { Tasks } from '../services/coordination/recipes/tasks/tasks.ts';
export type {
  AddTaskOptions,
  TasksOptions,
  TaskStatus,
  WorkOptions,
} from '../services/coordination/recipes/tasks/tasks.ts';
