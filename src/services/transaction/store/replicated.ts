import { checkNumber, checkOptionKeys } from '../../../base/core/options.js';
import { checkName } from '../../../io/sql/table.js';
import type { Calls } from '../../../replication/state/define.js';
import type { transactionState } from './state.js';
import { idToFind, LIST_OPTIONS, type TransactionStore } from './store.js';

/**
 * Keeps transactions in a replicated state: they need no database, and go on while a majority of the members is up.
 *
 * @param calls - the `state` property of a member or a client that was opened with {@link transactionState}
 */
export function replicatedTransactions(calls: Calls<typeof transactionState>): TransactionStore {
  const get = async (given: string) => {
    const id = idToFind(given);
    return id === null ? null : ((await calls.get([id]))[0] ?? null);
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
      const ids = await calls.claim(owner, names, leaseMs, Math.floor(limit));
      if (ids.length === 0) return [];
      return (await calls.get(ids)).filter((found) => found.owner === owner);
    },
    async renew(owner, ids, leaseMs) {
      if (ids.length > 0) await calls.renew(owner, ids, leaseMs);
    },
    async update(id, token, change) {
      for (const { name } of change.steps ?? []) checkName('step', name);
      return calls.update(id, token, change);
    },
    count: () => calls.count(),
    list(options = {}) {
      const { stuck = false, limit = 100 } = checkOptionKeys('list', options, LIST_OPTIONS);
      const count = limit > 0 ? Math.floor(limit) : limit;
      return count === 0 ? Promise.resolve([]) : calls.list(stuck, count);
    },
    clean: async (olderThanMs, limit = 1000) =>
      calls.clean(checkNumber('olderThanMs', olderThanMs, { min: 0 }), checkNumber('limit', limit, { min: 1 })),
  };
}
