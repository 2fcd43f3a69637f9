import { onEachServer } from '../../services/transaction/databases.ts';
import { transactionCommandCases } from './transaction-command-cases.ts';

onEachServer('quorate transactions', transactionCommandCases);
