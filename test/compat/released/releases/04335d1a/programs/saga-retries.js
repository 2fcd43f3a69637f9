// A step is retried soon although its service sends a Unix time as Retry-After.
import assert from 'node:assert/strict';
import { MemoryTransactionStore, openCoordinator, saga } from 'quorate/transaction';
import { done } from '../../../program-support/tools.js';

const answers = [new Response(null, { status: 429, headers: { 'retry-after': '1800000000' } }), 'paid'];
const pay = saga('pay', (step) => step('pay', () => answers.shift()));
const coordinator = openCoordinator({ store: new MemoryTransactionStore(), transactions: [pay] });
assert.equal(await coordinator.run(pay, 'order-7', null, { signal: AbortSignal.timeout(20_000) }), 'paid');
await coordinator.close();
done();
