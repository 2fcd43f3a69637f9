import { renderCounts, formatTimestamp, renderMore, buttonFactory, shortened, renderTable } from './counts.js';
import { link, renderFacts, renderPage, renderStateFilter, renderText, renderTitle } from './details.js';
import { element } from './dom.js';
import { capitalize, duration, round } from './words.js';

/** @typedef {import('../kinds/transactions.js').TransactionsView} TransactionsView */
/** @typedef {import('../views/transactions.js').TransactionDetails} TransactionDetails */
/** @typedef {import('../views/transactions.js').TransactionRow} TransactionRow */
/** @typedef {import('./details.js').ViewContext} ViewContext */

const STATES = ['stuck', 'open', 'committing', 'aborting', 'committed', 'aborted'];

/**
 * Renders a store's open transactions: totals per saga, then the stuck and the oldest transactions.
 *
 * @param {string} part
 * @param {{ status: { store: TransactionsView }, commands?: object }} described
 */
export function renderTransactions(part, { status: { store }, commands }) {
  const { counts, transactions } = store;
  const totals = counts.map(({ name: saga, open, waiting = 0, stuck, oldestMs, overdueMs }) => [
    saga,
    ...[open, waiting, stuck].map(round),
    duration(oldestMs),
    overdueMs > 0 ? duration(overdueMs) : '–',
  ]);
  const context = { route: { part }, button: buttonFactory(part, commands) };
  return [
    renderStateFilter({ part, view: 'transactions' }, STATES),
    renderCounts(store, 'open transactions', totals.length, [
      renderProblems(transactions, part),
      renderTable(['saga', 'open', 'waiting', 'stuck', 'oldest', 'overdue'], totals),
      renderTransactionTable(transactions, context, Date.now() - store.ageMs),
      renderMore(counts.reduce((sum, { open }) => sum + open, 0) - transactions.length),
    ]),
  ];
}

/**
 * @param {readonly TransactionRow[]} transactions
 * @param {string} part
 */
function renderProblems(transactions, part) {
  return transactions.map(
    ({ id, problem }) =>
      problem !== null &&
      element('p', { class: 'stalled' }, link({ part, view: 'transaction', id }, id), ` needs attention: ${problem}`),
  );
}

/**
 * @param {readonly TransactionRow[]} transactions
 * @param {ViewContext} context
 * @param {number} readAt
 */
function renderTransactionTable(transactions, { route: { part, view }, button }, readAt) {
  // The overview already lists the problems above the table, so only list views add them to the rows.
  const notes = view ? transactions.map(({ problem }) => problem ?? '') : [];
  const rows = transactions.map((transaction) => {
    const { id, name: saga, state, ageMs, attempts } = transaction;
    return [
      link({ part, view: 'transaction', id }, shortened(id)),
      saga,
      state,
      duration(ageMs),
      round(attempts),
      describeWait(transaction, readAt),
      ...transactionButtons(transaction, button),
    ];
  });
  return renderTable(['transaction', 'saga', 'state', 'age', 'attempts', 'waits for', '', ''], rows, notes);
}

/**
 * @param {TransactionRow} transaction
 * @param {ViewContext['button']} button
 */
function transactionButtons({ id, state, attempts, problem, dueInMs }, button) {
  if (dueInMs === null) return [null, null];
  return [
    (attempts > 0 || problem !== null) && button('retry', { id }),
    state === 'open' ? button('abort', { id }) : problem !== null && button('settle', { id }),
  ];
}

/**
 * @param {TransactionRow} transaction
 * @param {number} readAt
 */
function describeWait({ waits, openChildren, attempts, owner, dueInMs }, readAt) {
  const until = (/** @type {number | null} */ ms) => (ms === null ? '' : ` until ${formatTimestamp(readAt + ms)}`);
  if (waits) return waits.map(({ type, name, endsInMs }) => `${type} ${name}${until(endsInMs)}`).join('; ');
  if (dueInMs === null) return '';
  if (dueInMs <= 0) return 'a coordinator';
  if (openChildren && attempts === 0) return openChildren === 1 ? 'a child saga' : `${round(openChildren)} child sagas`;
  return owner === null ? `a retry${until(dueInMs)}` : 'a running step';
}

/**
 * Renders a page of the transactions in one state.
 *
 * @param {import('../views/transactions.js').TransactionPage} page
 * @param {ViewContext} context
 */
export function renderTransactionPage({ transactions, next }, context) {
  const { route } = context;
  return [
    renderTitle('Sagas', ''),
    renderStateFilter(route, STATES),
    renderPage(route, transactions.length > 0 && renderTransactionTable(transactions, context, Date.now()), next),
  ];
}

/**
 * Renders one transaction with its timeline.
 *
 * @param {TransactionDetails} transaction
 * @param {ViewContext} context
 */
export function renderTransaction(transaction, { route: { part }, button }) {
  const { id, name, state, attempts, parent, timeline, omittedEntries } = transaction;
  const startedAt = Date.now() - transaction.ageMs;
  const entries = timeline.map((entry) => renderTimelineEntry(entry, startedAt, part));
  return [
    renderTitle('Saga', id, ...transactionButtons(transaction, button)),
    renderFacts({
      Name: name,
      State: link({ part, view: 'transactions', state }, state),
      Parent: parent !== undefined && link({ part, view: 'transaction', id: parent.id }, parent.id),
      Started: formatTimestamp(startedAt),
      'Waits for': describeWait(transaction, Date.now()),
      'Failed attempts': attempts > 0 && round(attempts),
      Coordinator: transaction.owner,
    }),
    renderText('Needs attention', transaction.problem ?? ''),
    renderText('Reason for the abort', transaction.error),
    element('h3', {}, omittedEntries > 0 ? `Timeline, after ${round(omittedEntries)} earlier entries` : 'Timeline'),
    entries.length > 0
      ? element('ol', { class: 'timeline' }, entries)
      : element('p', { class: 'none' }, 'No steps are stored.'),
    renderText('Input', transaction.input),
    renderText('Result', transaction.result),
  ];
}

/**
 * @param {TransactionDetails['timeline'][number]} entry
 * @param {number} startedAt
 * @param {ViewContext['route']['part']} part
 */
function renderTimelineEntry({ type, name, child, status, attempts = 0, ageMs, error, value }, startedAt, part) {
  const notes = [
    status,
    attempts > 0 && `${round(attempts)} failed ${attempts === 1 ? 'attempt' : 'attempts'}`,
    ageMs !== undefined && `${type === 'event' ? 'received' : 'until'} ${formatTimestamp(startedAt + ageMs)}`,
  ];
  return element(
    'li',
    { 'data-status': status },
    child === undefined ? `${capitalize(type)} ` : 'Child saga ',
    element('bdi', {}, child === undefined ? name : link({ part, view: 'transaction', id: child }, name)),
    ' ',
    element('small', {}, notes.filter(Boolean).join(', ')),
    [error, value].map((text) => text && element('pre', {}, text)),
  );
}
