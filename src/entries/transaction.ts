/**
 * Distributed transactions (sagas, XA, the transactional outbox and more): changes across several services and
 * databases are all-or-nothing.
 *
 * @module transaction
 */
export { AtBranches, type AtOptions } from '../services/transaction/at/branches.js';
export type { Branch, BranchContext, BranchWork, RecallingBranch } from '../services/transaction/branch.js';
export { Coordinator, openCoordinator } from '../services/transaction/coordinator/coordinator.js';
export type { CoordinatorStatus } from '../services/transaction/coordinator/status.js';
export type { TracedSaga, TracedStep } from '../services/transaction/coordinator/traced.js';
export type { WaitOptions } from '../services/transaction/coordinator/coordinator.js';
export { FinalError } from '../base/waiting/retry-decision.js';
export { TransactionAbortedError } from '../services/transaction/coordinator/errors.js';
export { inDatabase, type DatabaseWork } from '../services/transaction/coordinator/in-database.js';
export { TransactionOperator } from '../services/transaction/coordinator/operator.js';
export type { SagaWorker } from '../services/transaction/coordinator/workers.js';
export type { CoordinatorOptions } from '../services/transaction/coordinator/options.js';
export { saga } from '../services/transaction/coordinator/saga.js';
export type {
  AnySaga,
  ChildOptions,
  EventOptions,
  FunctionStepOptions,
  ParentStep,
  Saga,
  SagaBugOptions,
  SagaErrorKeys,
  SagaErrorOptions,
  SagaOptions,
  SagaStep,
  SagaVersionOptions,
  SendEventOptions,
  Step,
  StepContext,
  StepOptions,
  VersionedStep,
  WorkflowStep,
} from '../services/transaction/coordinator/saga.js';
export type { SagaEvent, SagaSelectOptions } from '../services/transaction/coordinator/select.js';
export type { DecisionStore } from '../services/transaction/decision.js';
export { BranchFence, Fence } from '../services/transaction/fence.js';
export type {
  BranchFenceOptions,
  FenceAnswer,
  FencedOperation,
  FenceOptions,
  FenceVerdict,
} from '../services/transaction/fence.js';
export { HeldBranches, type HeldOptions } from '../services/transaction/held/branches.js';
export { publishedPauses, type FailureOptions, type Pauses } from '../services/transaction/messages/failures.js';
export { HalfMessages } from '../services/transaction/messages/half-messages.js';
export type { CheckOptions, HalfMessagesOptions } from '../services/transaction/messages/half-messages.js';
export { Inbox } from '../services/transaction/messages/inbox.js';
export type { InboxAnswer, InboxOptions, ReceivedMessage } from '../services/transaction/messages/inbox.js';
export type { MessageCount } from '../services/transaction/messages/message-table.js';
export type { FailingMessage, Message, TracedMessage } from '../services/transaction/messages/message.js';
export { Notifications } from '../services/transaction/messages/notifications.js';
export type {
  NewNotice,
  Notice,
  NoticeStatus,
  NotificationRelayOptions,
  NotificationsOptions,
  SendNotice,
} from '../services/transaction/messages/notifications.js';
export { Outbox } from '../services/transaction/messages/outbox.js';
export type {
  OutboxMessage,
  OutboxOptions,
  OutboxRelayOptions,
  SendMessage,
} from '../services/transaction/messages/outbox.js';
export type { Relay, RelayOptions, RelayStatus } from '../services/transaction/messages/relay.js';
export { Database } from '../io/sql/database.js';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from '../io/sql/database.js';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from '../io/sql/drivers.js';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from '../io/sql/drivers.js';
export type { DriverQuery, Query, Row } from '../io/sql/query.js';
export { MemoryTransactionStore, type MemoryTransactionStoreOptions } from '../services/transaction/store/memory.js';
export { replicatedTransactions } from '../services/transaction/store/replicated.js';
export { transactionState } from '../services/transaction/store/state.js';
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
} from '../services/transaction/store/store.js';
export { TransactionTable, type TransactionTableOptions } from '../services/transaction/store/table.js';
export { XaBranches } from '../services/transaction/xa/branches.js';
export type {
  RecoveredBranch,
  SettledBranch,
  XaOptions,
  XaRecoveryOptions,
} from '../services/transaction/xa/branches.js';
export type { BranchId, PreparedBranch } from '../services/transaction/xa/engine.js';
