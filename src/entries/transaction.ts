/**
 * Distributed transactions (sagas, XA, the transactional outbox and more): changes across several services and
 * databases are all-or-nothing.
 *
 * @module transaction
 */
export { AtBranches, type AtOptions } from '../services/transaction/at/branches.ts';
export type { Branch, BranchContext, BranchWork, RecallingBranch } from '../services/transaction/branch.ts';
export { Coordinator, openCoordinator } from '../services/transaction/coordinator/coordinator.ts';
export type { CoordinatorStatus } from '../services/transaction/coordinator/status.ts';
export type { TracedSaga, TracedStep } from '../services/transaction/coordinator/traced.ts';
export type { WaitOptions } from '../services/transaction/coordinator/coordinator.ts';
export { FinalError } from '../core/waiting/retry-decision.ts';
export { TransactionAbortedError } from '../services/transaction/coordinator/errors.ts';
export { inDatabase, type DatabaseWork } from '../services/transaction/coordinator/in-database.ts';
export { TransactionOperator } from '../services/transaction/coordinator/operator.ts';
export type { SagaWorker } from '../services/transaction/coordinator/workers.ts';
export type { CoordinatorOptions } from '../services/transaction/coordinator/options.ts';
export { saga } from '../services/transaction/coordinator/saga.ts';
export type {
  AnySaga,
  ChildOptions,
  FunctionStepOptions,
  Saga,
  SagaOptions,
  SagaStep,
  SendEventOptions,
  Step,
  StepContext,
  StepOptions,
  WorkflowStep,
} from '../services/transaction/coordinator/saga.ts';
export type { SagaEvent, SagaSelectOptions } from '../services/transaction/coordinator/select.ts';
export type { DecisionStore } from '../services/transaction/decision.ts';
export { BranchFence } from '../services/transaction/fence.ts';
export type { BranchFenceOptions, FenceAnswer, FencedOperation, FenceVerdict } from '../services/transaction/fence.ts';
export { HeldBranches, type HeldOptions } from '../services/transaction/held/branches.ts';
export { publishedPauses, type FailureOptions, type Pauses } from '../services/transaction/messages/failures.ts';
export { HalfMessages } from '../services/transaction/messages/half-messages.ts';
export type { CheckOptions, HalfMessagesOptions } from '../services/transaction/messages/half-messages.ts';
export { Inbox } from '../services/transaction/messages/inbox.ts';
export type { InboxAnswer, InboxOptions, ReceivedMessage } from '../services/transaction/messages/inbox.ts';
export type { MessageCount } from '../services/transaction/messages/message-table.ts';
export type { FailingMessage, Message, TracedMessage } from '../services/transaction/messages/message.ts';
export { Notifications } from '../services/transaction/messages/notifications.ts';
export type {
  NewNotice,
  Notice,
  NoticeStatus,
  NotificationRelayOptions,
  NotificationsOptions,
  SendNotice,
} from '../services/transaction/messages/notifications.ts';
export { Outbox } from '../services/transaction/messages/outbox.ts';
export type {
  OutboxMessage,
  OutboxOptions,
  OutboxRelayOptions,
  SendMessage,
} from '../services/transaction/messages/outbox.ts';
export type { Relay, RelayOptions, RelayStatus } from '../services/transaction/messages/relay.ts';
export { Database } from '../engines/sql/database.ts';
export type { DatabaseOptions, SqlConnection, SqlDialect, TransactionBounds } from '../engines/sql/database.ts';
export { mysqlDatabase, postgresDatabase, sqliteDatabase } from '../engines/sql/drivers.ts';
export type { DatabaseSettings, MysqlPool, PgPool, PostgresPool, SqliteHandle } from '../engines/sql/drivers.ts';
export type { DriverQuery, Query, Row } from '../engines/sql/query.ts';
export { MemoryTransactionStore, type MemoryTransactionStoreOptions } from '../services/transaction/store/memory.ts';
export { replicatedTransactions } from '../services/transaction/store/replicated.ts';
export { transactionState } from '../services/transaction/store/state.ts';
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
} from '../services/transaction/store/store.ts';
export { TransactionTable, type TransactionTableOptions } from '../services/transaction/store/table.ts';
export { XaBranches } from '../services/transaction/xa/branches.ts';
export type {
  RecoveredBranch,
  SettledBranch,
  XaOptions,
  XaRecoveryOptions,
} from '../services/transaction/xa/branches.ts';
export type { BranchId, PreparedBranch } from '../services/transaction/xa/engine.ts';
