import { onEachServer } from '../../transaction/databases.js';
import { transactionCases } from './transaction-cases.js';

onEachServer('an aggregate in transactions', transactionCases);
