import { onEachServer } from '../../transaction/databases.ts';
import { transactionCases } from './transaction-cases.ts';

onEachServer('an aggregate in transactions', transactionCases);
