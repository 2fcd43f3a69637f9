import { onSqlite } from '../../services/transaction/databases.ts';
import { creationCases } from './create-cases.ts';
import { errorCases } from './error-cases.ts';
import { formatCases } from './format-cases.ts';
import { statementCases } from './statement-cases.ts';

onSqlite('creating tables', creationCases);
onSqlite('table format versions', formatCases);
onSqlite('invalid statements', errorCases);
onSqlite('statements in a transaction', statementCases);
