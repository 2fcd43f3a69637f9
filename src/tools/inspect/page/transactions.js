import { countedOf, momentOf, moreOf, offerOf, shortened, tableOf } from './counts.js';
import { element } from './dom.js';
import { duration, round } from './words.js';

/** @typedef {import('../kinds/transactions.js').TransactionsView} TransactionsView */

/**
 * Renders a store's open transactions: totals per saga, then the stuck and the oldest transactions.
 *
 * @param {string} name
 * @param {{ status: { store: TransactionsView }, commands?: object }} part
 */
export function transactionsOf(name, { status: { store }, commands }) {
  const offer = offerOf(name, commands);
  const totals = store.counts.map(({ name: saga, open, waiting = 0, stuck, oldestMs, overdueMs }) => [
    saga,
    ...[open, waiting, stuck].map(round),
    duration(oldestMs),
    overdueMs > 0 ? duration(overdueMs) : '–',
  ]);
  const rows = store.transactions.map((transaction) => {
    const { id, name: saga, state, ageMs, attempts, problem } = transaction;
    return [
      shortened(id),
      saga,
      state,
      duration(ageMs),
      round(attempts),
      waitOf(transaction, Date.now() - store.ageMs),
      (attempts > 0 || problem !== null) && offer('retry', { id }),
      state === 'open' ? offer('abort', { id }) : problem !== null && offer('settle', { id }),
    ];
  });
  return countedOf(store, 'open transactions', totals.length, [
    store.transactions.map(
      ({ id, problem }) => problem !== null && element('p', { class: 'stalled' }, `${id} needs attention: ${problem}`),
    ),
    tableOf(['saga', 'open', 'of these waiting', 'need attention', 'oldest', 'overdue'], totals),
    tableOf(['transaction', 'saga', 'state', 'age', 'attempts', 'waits for', '', ''], rows),
    moreOf(store.counts.reduce((sum, { open }) => sum + open, 0) - rows.length),
  ]);
}

/**
 * @param {TransactionsView['transactions'][number]} transaction
 * @param {number} readAt
 */
function waitOf({ waits, owner, dueInMs }, readAt) {
  const until = (/** @type {number | null} */ ms) => (ms === null ? '' : ` until ${momentOf(readAt + ms)}`);
  if (waits) return waits.map(({ type, name, endsInMs }) => `${type} ${name}${until(endsInMs)}`).join('; ');
  if ((dueInMs ?? 0) <= 0) return 'a coordinator';
  return owner === null ? `a retry${until(dueInMs)}` : 'a running step';
}
