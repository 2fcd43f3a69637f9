import { onSqlite } from '../../transaction/databases.js';
import { transactionCases } from './transaction-cases.js';

onSqlite('an aggregate in transactions', transactionCases);
