/** Implements `TransactionStore` on a replicated state. */
import { isQuorateError } from '../../../core/errors.ts';
import { checkNumber, checkOptionKeys } from '../../../core/options.ts';
import { checkName } from '../../../engines/sql/table.ts';
import type { Calls } from '../../../replication/state/define.ts';
import type { transactionState } from './state.ts';
import {
  checkFreshHistory,
  hasEnded,
  idToFind,
  LIST_OPTIONS,
  type StepRecord,
  type TransactionHistory,
  type TransactionRecord,
  type TransactionStore,
} from './store.ts';

type StateCalls = Calls<typeof transactionState>;

/**
 * Keeps transactions in a replicated state: they need no database, and continue while a majority of the members is up.
 *
 * @param calls - the `state` property of a member or a client that was opened with {@link transactionState}
 */
export function replicatedTransactions(calls: StateCalls): TransactionStore {
  const get = async (rawId: string, names?: readonly string[]): Promise<TransactionHistory | null> => {
    const id = idToFind(rawId);
    if (id === null) return null;
    const [found] = await readPages(calls, [id], { withSteps: names === undefined });
    if (found === undefined || !names?.length) return found ?? null;
    const steps = await calls.records(id, names).catch((error: unknown) => {
      if (!isQuorateError(error, 'unknown-function')) throw error;
      return null; // Previous release: 1.1.0 lacks this query
    });
    return steps === null ? get(id) : { ...found, steps };
  };
  return {
    async create(transaction) {
      checkName('id', transaction.id);
      checkName('name', transaction.name);
      return (await calls.create(transaction)) ? null : get(transaction.id);
    },
    get,
    async claim({ owner, names, leaseMs, limit }) {
      if (limit < 1) return [];
      const count = await calls.claimable(names, Math.floor(limit));
      if (count === 0) return [];
      const ids = await calls.claim(owner, names, leaseMs, count);
      return (await readPages(calls, ids, { withSteps: true })).filter((found) => found.owner === owner);
    },
    async renew(owner, ids, leaseMs) {
      if (ids.length > 0) await calls.renew(owner, ids, leaseMs);
    },
    async update(id, token, change) {
      for (const { name } of change.steps ?? []) checkName('step', name);
      return calls.update(id, token, change);
    },
    async suspend(id, token, change, wakeOn) {
      for (const { name } of change.steps ?? []) checkName('step', name);
      return calls.suspend(id, token, change, wakeOn);
    },
    async restart(id, token, next) {
      checkFreshHistory(next);
      return calls.restart(id, token, next);
    },
    woken: (waits) => calls.woken(waits),
    endedAmong: (ids) => calls.endedAmong(ids),
    browse: (query) => calls.browse(query),
    overdueNames: (overdueMs) => calls.overdueNames(overdueMs),
    count: () => calls.count(),
    list(options = {}) {
      const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
      const count = limit > 0 ? Math.floor(limit) : limit;
      if (count === 0) return Promise.resolve([]);
      return listInPages(calls, stuck, count);
    },
    async clean(olderThanMs, limit = 1000) {
      checkNumber('olderThanMs', olderThanMs, { min: 0 });
      checkNumber('limit', limit, { min: 1 });
      return (await calls.cleanable(olderThanMs)) ? calls.clean(olderThanMs, limit) : 0;
    },
  };
}

async function listInPages(calls: StateCalls, stuck: boolean, limit: number): Promise<TransactionRecord[]> {
  const found = await readPages(calls, await calls.listIds(stuck, limit), { withSteps: false });
  const isStillListed = ({ state, problem }: TransactionRecord): boolean =>
    !hasEnded(state) && (!stuck || problem !== null);
  return found.filter(isStillListed).map(({ steps: _, ...record }) => record);
}

/**
 * Reads transactions page by page. The read is not atomic, but steps are append-only, so none that existed when a
 * transaction's record was read is missed. Only a `restart` between two pages removes steps; the record then has a
 * stale token, so the store rejects any write based on it.
 */
async function readPages(
  calls: StateCalls,
  ids: readonly string[],
  { withSteps }: { readonly withSteps: boolean },
): Promise<TransactionHistory[]> {
  const found: (TransactionRecord & { readonly steps: StepRecord[] })[] = [];
  let remaining = ids;
  let fromStep: string | null = null;
  while (remaining.length > 0) {
    const { items, next } = await calls.page(remaining, withSteps, fromStep);
    for (const item of items) {
      if ('id' in item) found.push({ ...item, steps: [] });
      else found.at(-1)!.steps.push(item);
    }
    if (next === null) break;
    remaining = remaining.slice(next.at);
    fromStep = next.step;
  }
  return found;
}
