/**
 * Replication from a primary to its backups. A coordination store keeps the epoch and the in-sync set, so a pair of
 * members survives the loss of either one. It uses Raft's log, so the types of entries, records and commands are in
 * `quorate/raft`.
 *
 * @module primary-backup
 */
export type { Position } from '../host/consensus/joining.ts';
export { configurationOf } from '../raft/leader-log/configuration.ts';
export type { Leadership } from '../raft/leader-log/node/leadership.ts';
export { replay, replaySnapshot } from '../raft/leader-log/state.ts';
export { NotLeaderError } from '../host/log/log-errors.ts';
export { AsyncPrimaryBackupNode } from '../services/primary-backup/async-node.ts';
export type { AsyncPrimaryBackupEvents, AsyncPrimaryBackupNodeOptions } from '../services/primary-backup/async-node.ts';
export { create, PrimaryBackupMachine } from '../services/primary-backup/machine.ts';
export { parseMessage } from '../services/primary-backup/messages.ts';
export type {
  LostRange,
  PrimaryBackupCommand,
  PrimaryBackupMessage,
  PrimaryBackupOutput,
} from '../services/primary-backup/messages.ts';
export type { PrimaryBackupNodeOptions } from '../services/primary-backup/node-options.ts';
export type { SessionPositions } from '../services/primary-backup/node-positions.ts';
export { PrimaryBackupNode } from '../services/primary-backup/node.ts';
export type { PrimaryBackupEvents, PrimaryBackupStatus, PromoteOptions } from '../services/primary-backup/node.ts';
export type { PrimaryBackupOptions } from '../services/primary-backup/options.ts';
export type { EpochRecord } from '../services/primary-backup/record.ts';
export { initialState } from '../services/primary-backup/state.ts';
export type { PrimaryBackupRole, PrimaryBackupState } from '../services/primary-backup/state.ts';
