// When two different things go wrong at once, the result must reflect the worse one, whichever comes first.
import { describe } from 'vitest';
import { testCompleteness, testRows } from './parts.js';
import elsewhere from './two-failures/elsewhere.js';
import jobs from './two-failures/jobs.js';
import type { InOrder } from './two-failures/order.js';
import streams from './two-failures/streams.js';
import tools from './two-failures/tools.js';
import traffic from './two-failures/traffic.js';
import transactions from './two-failures/transactions.js';

const rows = [traffic, jobs, streams, transactions, tools];

testCompleteness(rows, elsewhere);

describe.each(['first', 'last'])('two simultaneous failures, with the worse one %s', (position) => {
  const inOrder: InOrder = (worse, milder) => (position === 'first' ? [worse, milder] : [milder, worse]);
  testRows(rows, inOrder);
});
