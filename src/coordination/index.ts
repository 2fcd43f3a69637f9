/**
 * Locks, elections, registries and settings that several processes share, on a store that is embedded or that people already run. Runs
 * anywhere.
 *
 * @module coordination
 */
export { Barrier } from './recipes/barrier.js';
export type { StoreOptions } from './background.js';
export { createStore } from './create-store.js';
export type { LockOptions } from './waits.js';
export { Election } from './recipes/election.js';
export type { EngineSession, PutConditions, StoreEngine, WriteConditions } from './engine.js';
export { StoredEntry } from './entry.js';
export type { Entry } from './entry.js';
export { conflictError, notHeldError, SessionLostError, unavailableError } from './errors.js';
export { Fence } from './recipes/fence.js';
export type { Fenced, FenceState } from './recipes/fence.js';
export type { Grant } from './recipes/grant.js';
export { IdBlocks } from './recipes/id-blocks.js';
export type { IdBlock, IdBlocksOptions } from './recipes/id-blocks.js';
export { HeldLocks, lockAll } from './recipes/lock-all.js';
export { memoryStore } from './memory-engine.js';
export type { MemoryStoreOptions } from './memory-engine.js';
export { Mutex } from './recipes/mutex.js';
export type { MutexOptions } from './recipes/mutex.js';
export { NodeNumbers } from './recipes/node-numbers.js';
export type { NodeNumber, NodeNumbersOptions } from './recipes/node-numbers.js';
export type { Holder, OwnerOptions } from './recipes/queue.js';
export { QueueLock } from './recipes/queue-lock.js';
export { ReadWriteLock } from './recipes/read-write-lock.js';
export { MemberRegistry } from './recipes/member-registry.js';
export type { Registration } from './recipes/registration.js';
export { Registry } from './recipes/registry.js';
export type { RegistryEndpointsOptions, RegistryOptions } from './recipes/registry.js';
export { Semaphore } from './recipes/semaphore.js';
export type { RegisteredInstance, ServiceInstance } from './recipes/service-instance.js';
export type { ServiceRegistration, ServiceRegistry } from './recipes/service-instance.js';
export type { ServerStoreOptions } from './server.js';
export type { Session, SessionOptions } from './session.js';
export { Settings } from './recipes/settings.js';
export type { SetOptions, SettingsCache, SettingsOptions, SettingsVersion } from './recipes/settings.js';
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
} from './store.js';
export type { ChangesAfter, StoreChange } from './watches.js';
export type { TaskState } from './recipes/tasks/table.js';
export type { TaskFailure } from './recipes/tasks/rules.js';
export type { Task } from './recipes/tasks/task.js';
export { Tasks } from './recipes/tasks/tasks.js';
export type { AddTaskOptions, TasksOptions, TaskStatus, WorkOptions } from './recipes/tasks/tasks.js';
