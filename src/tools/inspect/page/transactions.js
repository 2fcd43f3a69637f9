import {
  renderCounts,
  formatTimestamp,
  renderMore,
  buttonFactory,
  plural,
  renderProblem,
  shortened,
  renderTable,
} from './counts.js';
import { link, renderFacts, renderPage, renderStateFilter, renderText, renderTitle } from './details.js';
import { element, renderId } from './dom.js';
import { capitalize, duration, round } from './words.js';

/** @typedef {import('../kinds/transactions.ts').TransactionsView} TransactionsView */
/** @typedef {import('../views/transactions.ts').TransactionDetails} TransactionDetails */
/** @typedef {import('../views/transactions.ts').TransactionRow} TransactionRow */
/** @typedef {import('./details.js').ViewContext} ViewContext */

const FILTERS = ['stuck', 'active', 'aborting', 'committed', 'aborted'];

/** The page's words for the store's states. A saga is `committing` once it cannot abort, even while it waits. */
const LABELS = { active: 'running or waiting', aborting: 'compensating', committed: 'completed' };

/** How many sagas the overview lists. */
const VISIBLE_SAGAS = 3;

/**
 * Renders a store's open transactions: totals per saga, then the oldest that are not stuck.
 *
 * @param {string} part
 * @param {{ status: { store: TransactionsView }, commands?: object }} described
 */
export function renderTransactions(part, { status: { store }, commands }) {
  const { counts } = store;
  const transactions = store.transactions.filter(({ problem }) => problem === null).slice(0, VISIBLE_SAGAS);
  const totals = counts.map(({ name: saga, open, waiting = 0, stuck, oldestMs, overdueMs }) => [
    saga,
    ...[open, waiting, stuck].map(round),
    duration(oldestMs),
    overdueMs > 0 ? duration(overdueMs) : '–',
  ]);
  const context = { route: { part }, button: buttonFactory(part, commands) };
  return [
    renderStateFilter({ part, view: 'transactions' }, FILTERS, LABELS),
    renderCounts(store, 'unfinished sagas', totals.length, [
      renderTable(['saga', 'unfinished', 'waiting', 'stuck', 'oldest', 'overdue'], totals),
      transactions.length > 0 && renderTransactionTable(transactions, context, Date.now() - store.ageMs),
      renderMore(counts.reduce((sum, { open, stuck }) => sum + open - stuck, 0) - transactions.length),
    ]),
  ];
}

/**
 * Renders the stuck sagas.
 *
 * @param {{ store: TransactionsView }} status
 * @param {ViewContext} context
 */
export function renderSagaProblems({ store: { transactions, counts } }, { route, button }) {
  const stuck = transactions.filter(({ problem }) => problem !== null);
  const total = counts.reduce((sum, count) => sum + count.stuck, 0);
  const all = link({ ...route, view: 'transactions', state: 'stuck' }, plural(total, 'saga'));
  const shown = stuck.slice(0, VISIBLE_SAGAS).map((transaction) => {
    const { id, problem } = transaction;
    const sentence = [
      link({ ...route, view: 'transaction', id }, renderId(id)),
      ' needs attention: ',
      element('bdi', {}, problem),
    ];
    return renderProblem(sentence, ...transactionButtons(transaction, button));
  });
  return total > VISIBLE_SAGAS ? [...shown, renderProblem(['In total, ', all, ' need attention.'])] : shown;
}

/**
 * @param {import('../views/transactions.ts').SagaMatch} match
 * @param {ViewContext['button']} button
 * @returns {import('./details.js').Finding}
 */
export function describeSagaMatch({ saga }, button) {
  const { id, name, attempts, problem, stack } = saga;
  const wait = describeWait(saga, Date.now());
  return {
    noun: `saga ${name}`,
    id,
    state: describeState(saga),
    isProblem: problem !== null || (attempts > 0 && saga.dueInMs !== null),
    facts: [attempts > 0 && plural(attempts, 'failed attempt'), wait && `waits for ${wait}`],
    error: problem ?? (attempts > 0 ? stack.replace(/\n.*/s, '') : ''),
    stack,
    buttons: transactionButtons(saga, button),
  };
}

/** Says what a saga is doing. @param {TransactionRow} transaction */
function describeState({ state, problem, attempts, waits, openChildren, owner }) {
  if (state === 'committed') return LABELS.committed;
  if (state === 'aborted') return state;
  if (state === 'aborting') return problem === null ? LABELS.aborting : 'stuck compensating';
  if (problem !== null) return 'stuck';
  if (attempts > 0) return 'retrying';
  return waits || openChildren || owner === null ? 'waiting' : 'running';
}

/**
 * @param {readonly TransactionRow[]} transactions
 * @param {ViewContext} context
 * @param {number} readAt
 */
function renderTransactionTable(transactions, { route: { part }, button }, readAt) {
  const notes = transactions.map(({ problem }) => problem ?? '');
  const rows = transactions.map((transaction) => {
    const { id, name: saga, ageMs, attempts } = transaction;
    return [
      link({ part, view: 'transaction', id }, shortened(id)),
      saga,
      describeState(transaction),
      duration(ageMs),
      round(attempts),
      describeWait(transaction, readAt),
      ...transactionButtons(transaction, button),
    ];
  });
  return renderTable(['id', 'saga', 'state', 'age', 'attempts', 'waits for', '', ''], rows, notes);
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
 * @param {import('../views/transactions.ts').TransactionPage} page
 * @param {ViewContext} context
 */
export function renderTransactionPage({ transactions, next }, context) {
  const { route } = context;
  return [
    renderTitle('Sagas', ''),
    renderStateFilter(route, FILTERS, LABELS),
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
      State: link(
        { part, view: 'transactions', state: FILTERS.includes(state) ? state : 'active' },
        describeState(transaction),
      ),
      Parent: parent !== undefined && link({ part, view: 'transaction', id: parent.id }, renderId(parent.id)),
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
    renderText('Stack trace', transaction.stack),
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
