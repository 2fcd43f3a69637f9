// When two different things go wrong at once, the result must reflect the worse one, whichever comes first.
import { describe } from 'vitest';
import { testCompleteness, testRows } from './parts.ts';
import elsewhere from './two-failures/elsewhere.ts';
import jobs from './two-failures/jobs.ts';
import type { InOrder } from './two-failures/order.ts';
import streams from './two-failures/streams.ts';
import tools from './two-failures/tools.ts';
import traffic from './two-failures/traffic.ts';
import transactions from './two-failures/transactions.ts';

const rows = [traffic, jobs, streams, transactions, tools];

testCompleteness(rows, elsewhere);

describe.each(['first', 'last'])('two simultaneous failures, with the worse one %s', (position) => {
  const inOrder: InOrder = (worse, milder) => (position === 'first' ? [worse, milder] : [milder, worse]);
  testRows(rows, inOrder);
});
