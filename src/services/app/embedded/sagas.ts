import { QuorateError } from '../../../base/core/errors.js';
import { counter } from '../../../replication/state/collections/counter.js';
import { defineState, type AnyState } from '../../../replication/state/define.js';
import { transactionState } from '../../transaction/store/state.js';
import type { NewTransaction } from '../../transaction/store/store.js';

/** The state of sagas. It refuses new ones once it holds `maxBytes`; those that have begun can always finish. */
export function sagasState(maxBytes: number): AnyState {
  const { collections, commands, queries } = transactionState;
  return defineState(
    { ...collections, sagaBytes: counter() },
    {
      ...commands,
      create(state, transaction: NewTransaction): boolean {
        if (state.sagaBytes.value < maxBytes || state.rows.has(transaction.id))
          return commands.create(state, transaction);
        const remedy = 'lower keepMs of the option coordinator, use smaller inputs, or raise maxBytes';
        throw new QuorateError('store-full', `open and finished sagas fill their ${maxBytes} bytes; ${remedy}`);
      },
    },
    queries,
  );
}
