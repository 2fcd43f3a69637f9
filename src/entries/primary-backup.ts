/**
 * Replication from a primary to its backups. A coordination store keeps the epoch and the in-sync set, so a pair of
 * members survives the loss of either one. It uses Raft's log, so the types of entries, records and commands are in
 * `quorate/raft`.
 *
 * @module primary-backup
 */
export type { Position } from '../replication/consensus/joining.js';
export { configurationOf } from '../replication/consensus/leader-log/configuration.js';
export type { Leadership } from '../replication/consensus/leader-log/node/leadership.js';
export { replay, replaySnapshot } from '../replication/consensus/leader-log/state.js';
export { NotLeaderError } from '../replication/log/log-errors.js';
export { AsyncPrimaryBackupNode } from '../services/primary-backup/async-node.js';
export type { AsyncPrimaryBackupEvents, AsyncPrimaryBackupNodeOptions } from '../services/primary-backup/async-node.js';
export { create, PrimaryBackupMachine } from '../services/primary-backup/machine.js';
export { parseMessage } from '../services/primary-backup/messages.js';
export type {
  FailoverCommand,
  FailoverMessage,
  FailoverOutput,
  LostRange,
  Obstacle,
  PrimaryBackupCommand,
  PrimaryBackupMessage,
  PrimaryBackupOutput,
} from '../services/primary-backup/messages.js';
export type { PrimaryBackupNodeOptions } from '../services/primary-backup/node-options.js';
export type { SessionPositions } from '../services/primary-backup/node-positions.js';
export { PrimaryBackupNode } from '../services/primary-backup/node.js';
export type { PrimaryBackupEvents, PrimaryBackupStatus, PromoteOptions } from '../services/primary-backup/node.js';
export type { PrimaryBackupOptions } from '../services/primary-backup/options.js';
export type { EpochRecord } from '../services/primary-backup/record.js';
export { initialState } from '../services/primary-backup/state.js';
export type {
  Lag,
  Office,
  PrimaryBackupRole,
  PrimaryBackupState,
  Promotion,
  StoreView,
} from '../services/primary-backup/state.js';
