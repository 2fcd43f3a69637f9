import { renderCounts, formatTimestamp, renderMore, buttonFactory, shortened, renderTable } from './counts.js';
import { element } from './dom.js';
import { duration, round } from './words.js';

/** @typedef {import('../kinds/transactions.js').TransactionsView} TransactionsView */

/**
 * Renders a store's open transactions: totals per saga, then the stuck and the oldest transactions.
 *
 * @param {string} name
 * @param {{ status: { store: TransactionsView }, commands?: object }} part
 */
export function renderTransactions(name, { status: { store }, commands }) {
  const button = buttonFactory(name, commands);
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
      describeWait(transaction, Date.now() - store.ageMs),
      (attempts > 0 || problem !== null) && button('retry', { id }),
      state === 'open' ? button('abort', { id }) : problem !== null && button('settle', { id }),
    ];
  });
  return renderCounts(store, 'open transactions', totals.length, [
    store.transactions.map(
      ({ id, problem }) => problem !== null && element('p', { class: 'stalled' }, `${id} needs attention: ${problem}`),
    ),
    renderTable(['saga', 'open', 'of these waiting', 'need attention', 'oldest', 'overdue'], totals),
    renderTable(['transaction', 'saga', 'state', 'age', 'attempts', 'waits for', '', ''], rows),
    renderMore(store.counts.reduce((sum, { open }) => sum + open, 0) - rows.length),
  ]);
}

/**
 * @param {TransactionsView['transactions'][number]} transaction
 * @param {number} readAt
 */
function describeWait({ waits, owner, dueInMs }, readAt) {
  const until = (/** @type {number | null} */ ms) => (ms === null ? '' : ` until ${formatTimestamp(readAt + ms)}`);
  if (waits) return waits.map(({ type, name, endsInMs }) => `${type} ${name}${until(endsInMs)}`).join('; ');
  if ((dueInMs ?? 0) <= 0) return 'a coordinator';
  return owner === null ? `a retry${until(dueInMs)}` : 'a running step';
}
