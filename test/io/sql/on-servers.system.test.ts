import { onEachServer } from '../../services/transaction/databases.js';
import { creationCases } from './create-cases.js';
import { errorCases } from './error-cases.js';
import { formatCases } from './format-cases.js';
import { sessionCases } from './session-cases.js';
import { statementCases } from './statement-cases.js';

onEachServer('creating tables', creationCases);
onEachServer('invalid statements', errorCases);
onEachServer('statements in a transaction', statementCases);
onEachServer('table format versions', formatCases);
onEachServer('server sessions', sessionCases);
