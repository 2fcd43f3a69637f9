import { onEachServer } from '../../services/transaction/databases.ts';
import { creationCases } from './create-cases.ts';
import { errorCases } from './error-cases.ts';
import { formatCases } from './format-cases.ts';
import { sessionCases } from './session-cases.ts';
import { statementCases } from './statement-cases.ts';

onEachServer('creating tables', creationCases);
onEachServer('invalid statements', errorCases);
onEachServer('statements in a transaction', statementCases);
onEachServer('table format versions', formatCases);
onEachServer('server sessions', sessionCases);
