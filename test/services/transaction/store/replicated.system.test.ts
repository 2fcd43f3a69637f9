import { beforeAll } from 'vitest';
import {
  replicatedTransactions,
  transactionState,
  type TransactionStore,
} from '../../../../src/entries/transaction.ts';
import { FEW_HEARTBEATS, StateCluster } from '../../../replication/state/cluster.ts';
import { storeConformance } from './conformance.ts';

let cluster: StateCluster<typeof transactionState>;
beforeAll(async () => void (cluster = await StateCluster.start(transactionState, FEW_HEARTBEATS)));

storeConformance('a replicated store', () => {
  const members = [...cluster.replicas.values()].map(({ state }) => replicatedTransactions(state));
  let calls = 0;
  // Send calls to the members round-robin, and advance virtual time until each call settles.
  const store = new Proxy(members[0]!, {
    get:
      (_, name: keyof TransactionStore) =>
      (...given: never[]) => {
        const member = members[calls++ % members.length]!;
        return cluster.settled((member[name] as (...all: never[]) => Promise<unknown>)(...given));
      },
  });
  return { store, pass: (ms) => cluster.clock.run(ms) };
});
