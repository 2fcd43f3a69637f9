import { onSqlite } from '../../services/transaction/databases.js';
import { creationCases } from './create-cases.js';
import { errorCases } from './error-cases.js';
import { formatCases } from './format-cases.js';
import { statementCases } from './statement-cases.js';

onSqlite('creating tables', creationCases);
onSqlite('table format versions', formatCases);
onSqlite('invalid statements', errorCases);
onSqlite('statements in a transaction', statementCases);
