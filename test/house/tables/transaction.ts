import type { Tables } from '../table.js';

export default {
  'quorate/transaction': {
    plain: `FinalError TransactionAbortedError TransactionOperator inDatabase mysqlDatabase postgresDatabase
      publishedPauses replicatedTransactions sqliteDatabase transactionState`,
    rows: {},
  },
  'quorate/transaction/commit': {
    plain: `DecisionTable replicatedDecisions`,
    rows: {},
  },
} satisfies Tables;
