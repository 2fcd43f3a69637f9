// A program writes null for the callbacks that it does not need.
import { memoryStore, Tasks } from 'quorate/coordination';
import { rpcServer } from 'quorate/rpc';
import { MemoryTransactionStore, openCoordinator } from 'quorate/transaction';
import { done } from '../../../program-support/tools.js';

const store = memoryStore();
await new Tasks(store, 'mails', { onError: null }).add('welcome', 1);
await store.close();
await rpcServer({ services: [], onError: null }).close();
await openCoordinator({ store: new MemoryTransactionStore(), transactions: [], onProblem: null }).close();
done();
