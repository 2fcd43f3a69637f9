import { onEachServer } from '../../transaction/databases.ts';
import { transactionCases } from './transaction-cases.ts';

onEachServer("jobs in the user's transaction", transactionCases);
