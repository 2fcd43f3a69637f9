import { onEachServer } from '../../transaction/databases.js';
import { transactionCases } from './transaction-cases.js';

onEachServer("jobs in the user's transaction", transactionCases);
