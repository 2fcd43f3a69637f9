import { onEachServer } from '../../services/transaction/databases.js';
import { transactionCommandCases } from './transaction-command-cases.js';

onEachServer('quorate transactions', transactionCommandCases);
