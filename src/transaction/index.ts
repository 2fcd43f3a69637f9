/**
 * Changes in several services and databases that happen together, or not at all.
 *
 * @module transaction
 */
export { AtBranches } from './at/branches.js';
export type { AtOptions } from './at/branches.js';
export type { Branch, BranchContext, BranchWork, RecallingBranch } from './branch.js';
export { Coordinator, openCoordinator } from './coordinator/coordinator.js';
export type { CoordinatorStatus, WaitOptions } from './coordinator/coordinator.js';
export { FinalError, TransactionAbortedError } from './coordinator/errors.js';
export { inDatabase } from './coordinator/in-database.js';
export type { DatabaseWork } from './coordinator/in-database.js';
export { TransactionOperator } from './coordinator/operator.js';
export type { CoordinatorOptions } from './coordinator/options.js';
export { saga } from './coordinator/saga.js';
export type {
  AnySaga,
  FunctionStepOptions,
  Saga,
  SagaOptions,
  Step,
  StepContext,
  StepOptions,
} from './coordinator/saga.js';
export type { DecisionStore } from './decision.js';
export { BranchFence, Fence } from './fence.js';
export type { BranchFenceOptions, FenceAnswer, FencedOperation, FenceOptions, FenceVerdict } from './fence.js';
export { HeldBranches } from './held/branches.js';
export type { HeldOptions } from './held/branches.js';
export { publishedPauses } from './messages/failures.js';
export type { FailureOptions, Pauses } from './messages/failures.js';
export { HalfMessages } from './messages/half-messages.js';
export type { CheckOptions, HalfMessagesOptions } from './messages/half-messages.js';
export { Inbox } from './messages/inbox.js';
export type { InboxAnswer, InboxOptions, ReceivedMessage } from './messages/inbox.js';
export type { MessageCount } from './messages/message-table.js';
export type { FailingMessage, Message, TracedMessage } from './messages/message.js';
export { Notifications } from './messages/notifications.js';
export type {
  NewNotice,
  Notice,
  NoticeStatus,
  NotificationRelayOptions,
  NotificationsOptions,
  SendNotice,
} from './messages/notifications.js';
export { Outbox } from './messages/outbox.js';
export type { OutboxMessage, OutboxOptions, OutboxRelayOptions, SendMessage } from './messages/outbox.js';
export type { Relay, RelayOptions } from './messages/relay.js';
export { Database } from './sql/database.js';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from './sql/database.js';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from './sql/drivers.js';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from './sql/drivers.js';
export type { DriverQuery, Query, Row } from './sql/query.js';
export { MemoryTransactionStore } from './store/memory.js';
export type { MemoryTransactionStoreOptions } from './store/memory.js';
export { replicatedTransactions } from './store/replicated.js';
export { transactionState } from './store/state.js';
export type {
  ClaimOptions,
  ListOptions,
  NewTransaction,
  StepRecord,
  TransactionChange,
  TransactionCount,
  TransactionHistory,
  TransactionRecord,
  TransactionState,
  TransactionStore,
} from './store/store.js';
export { TransactionTable } from './store/table.js';
export type { TransactionTableOptions } from './store/table.js';
export { XaBranches } from './xa/branches.js';
export type { RecoveredBranch, SettledBranch, XaOptions, XaRecoveryOptions } from './xa/branches.js';
export type { BranchId, PreparedBranch } from './xa/engine.js';
