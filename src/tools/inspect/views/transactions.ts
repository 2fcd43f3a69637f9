/**
 * The saga views of the status page: a list of transactions by state, a single transaction with its timeline, and a
 * search by id.
 */
import { tryOrUndefined } from '../../../core/callback-results.ts';
import { InvalidOptionError, QuorateError } from '../../../core/errors.ts';
import { countInBatches } from '../../../services/engine-client/operate.ts';
import { History } from '../../../services/transaction/coordinator/history.ts';
import { toOperatorView } from '../../../services/transaction/coordinator/operator.ts';
import type { StoredResult } from '../../../services/transaction/coordinator/results.ts';
import { timelineOf, type TimelineEntry } from '../../../services/transaction/coordinator/timeline.ts';
import { byPosition } from '../../../services/transaction/store/browse.ts';
import type {
  BrowsePosition,
  BrowseQuery,
  TransactionHistory,
  TransactionRecord,
  TransactionStore,
} from '../../../services/transaction/store/store.ts';
import { truncate } from '../kinds/engine-reader.ts';
import {
  createMatcher,
  formatJson,
  MAX_DETAIL_LENGTH,
  PAGE_SIZE,
  parameter,
  toSearchResult,
  type Match,
  type SearchResult,
  type ViewRequest,
  type Views,
} from './view.ts';

/** `active` is `open` and `committing` together: the sagas that run or wait. */
const FILTERS = ['stuck', 'active', 'open', 'committing', 'aborting', 'committed', 'aborted'] as const;

/** Limits for a displayed timeline: the number of entries, and the length of each entry's value. */
const MAX_ENTRIES = 500;
const MAX_VALUE_LENGTH = 2000;

/** The most ids that a search reads in one state. */
const MAX_LISTED = 1000;

/** A transaction in a list. */
export interface TransactionRow extends Omit<TransactionRecord, 'input' | 'output' | 'children'> {
  /** How many child sagas have not ended. Absent if there are none. */
  readonly openChildren?: number;
}

/** A page of transactions. `next` is the parameter `after` of the next page. */
export interface TransactionPage {
  readonly transactions: readonly TransactionRow[];
  readonly next: string | null;
}

/** A transaction with its timeline. Inputs, results and values are JSON, or `null` if the reader may not see them. */
export interface TransactionDetails extends TransactionRow {
  readonly input: string | null;
  readonly result: string | null;
  /** Why the transaction aborted; empty if it has not. */
  readonly error: string;
  /** The stack of the error that is being retried; empty if there is none. */
  readonly stack: string;
  readonly timeline: readonly (TimelineEntry & { readonly value: string | null })[];
  /** How many entries come before those of `timeline`. */
  readonly omittedEntries: number;
}

/** A saga that a search has found. */
export interface SagaMatch extends Match {
  readonly saga: TransactionRow & Pick<TransactionDetails, 'stack'>;
}

export function transactionViews(store: TransactionStore): Views {
  return {
    transactions: (request) => listTransactions(store, request),
    transaction: (request) => readTransaction(store, request),
    find: (request) => findTransactions(store, request),
    match: async ({ query }) => toSagaMatch(await requireTransaction(store, parameter(query, 'id'))),
  };
}

async function listTransactions(store: TransactionStore, { query, signal }: ViewRequest): Promise<TransactionPage> {
  const state = parameter(query, 'state', FILTERS);
  const range = { after: parseCursor(query.get('after')), limit: PAGE_SIZE + 1 };
  const browse = (filter: BrowseQuery['filter']): Promise<readonly BrowsePosition[]> =>
    store.browse({ ...range, filter });
  const positions =
    state === 'active'
      ? [...(await browse('open')), ...(await browse('committing'))].sort(byPosition)
      : await browse(state);
  const rows = await countInBatches(positions.slice(0, PAGE_SIZE), signal, async ([, id]) => {
    const stored = await store.get(id);
    return stored === null ? [] : [toTransactionRow(toOperatorView(stored))];
  });
  return { transactions: rows.flat(), next: positions.length > PAGE_SIZE ? positions[PAGE_SIZE - 1]!.join(':') : null };
}

/** @throws InvalidOptionError */
function parseCursor(cursor: string | null): BrowsePosition | null {
  if (cursor === null) return null;
  const [, time, id] = /^(-?\d{1,15}):(.+)$/s.exec(cursor) ?? [];
  if (id === undefined) throw new InvalidOptionError('after', cursor, 'the value of `next` from the previous page');
  return [Number(time), id];
}

/** @throws QuorateError with code `not-found` */
async function requireTransaction(store: TransactionStore, id: string): Promise<TransactionHistory> {
  const stored = await store.get(id);
  if (stored !== null) return stored;
  throw new QuorateError('not-found', `there is no transaction ${id}; it may have finished and been deleted`);
}

async function readTransaction(store: TransactionStore, { query, payloads }: ViewRequest): Promise<TransactionDetails> {
  const stored = await requireTransaction(store, parameter(query, 'id'));
  const transaction = toOperatorView(stored);
  const show = (value: unknown, maxLength?: number): string | null =>
    payloads === 'all' || value === undefined ? formatJson(value, maxLength) : null;
  const [input, output] = [parseResult(transaction.input), parseResult(transaction.output)];
  const timeline = tryOrUndefined(() => timelineOf(stored)) ?? []; // other users of a store need not write JSON
  return {
    ...toTransactionRow(transaction),
    problem: transaction.problem,
    input: show(input.value),
    result: show(output.value),
    error: truncate(output.error?.message, MAX_DETAIL_LENGTH),
    stack: stackOf(stored),
    timeline: timeline
      .slice(-MAX_ENTRIES)
      .map((entry) => ({ ...entry, error: truncate(entry.error), value: show(entry.value, MAX_VALUE_LENGTH) })),
    omittedEntries: Math.max(0, timeline.length - MAX_ENTRIES),
  };
}

/** Parses a saga's input or output. Text that is not JSON becomes the value. */
function parseResult(text: string | null): StoredResult {
  return text ? (tryOrUndefined(() => JSON.parse(text) as StoredResult) ?? { value: text }) : {};
}

function stackOf(stored: TransactionHistory): string {
  const isRetried = stored.dueInMs !== null && stored.attempts > 0;
  return (isRetried && tryOrUndefined(() => new History(stored).stack)) || '';
}

/**
 * The states that a search reads, with their names in its result. They follow a saga's life, so that a saga which moves
 * on during the search is still found.
 */
const SEARCHED = [
  ['stuck', 'stuck'],
  ['open', 'open'],
  ['committing', 'committing'],
  ['aborting', 'compensating'],
  ['aborted', 'aborted'],
  ['committed', 'completed'],
] as const;

/** Finds the sagas whose id contains a string. For example, `order-7` finds `ann/order-7` and its children. */
async function findTransactions(store: TransactionStore, request: ViewRequest): Promise<SearchResult<SagaMatch>> {
  const wanted = parameter(request.query, 'id');
  const matches = createMatcher(wanted);
  const [ids, unsearched] = [new Set([wanted]), [] as string[]];
  for (const [filter, name] of SEARCHED) {
    const listed = request.isLate()
      ? null
      : (await store.browse({ filter, after: null, limit: MAX_LISTED })).map(([, id]) => id);
    const related = listed?.filter((id) => !ids.has(id) && matches(id)) ?? [];
    for (const id of related.slice(0, PAGE_SIZE)) ids.add(id);
    const subject = `the ${name} sagas with a longer id`;
    if (listed === null) unsearched.push(subject);
    else if (related.length > PAGE_SIZE) unsearched.push(`${subject}, after ${PAGE_SIZE} matches`);
    else if (listed.length >= MAX_LISTED) unsearched.push(`${subject}, after ${MAX_LISTED.toLocaleString('en')} sagas`);
  }
  const found = await countInBatches([...ids], request.signal, (id) => store.get(id));
  return toSearchResult(found.filter((stored) => stored !== null).map(toSagaMatch), unsearched);
}

function toSagaMatch(stored: TransactionHistory): SagaMatch {
  const { id, name, state } = stored;
  return {
    title: `Saga ${name}, ${state}`,
    query: { view: 'transaction', id },
    item: { id },
    saga: { ...toTransactionRow(toOperatorView(stored)), stack: stackOf(stored) },
  };
}

/** Converts a transaction to a row for the page. Omits its input, output and steps, which may be private. */
export function toTransactionRow(transaction: TransactionRecord & { readonly steps?: unknown }): TransactionRow {
  const { input: _input, output: _output, steps: _steps, problem, children = [], ...record } = transaction;
  const openChildren = children.filter(({ hasEnded }) => !hasEnded).length;
  return { ...record, problem: problem && truncate(problem), ...(openChildren > 0 && { openChildren }) };
}
