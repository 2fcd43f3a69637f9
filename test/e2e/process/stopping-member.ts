/*
 * A store member that is blocked on a lock it already holds when a signal arrives. Usage:
 * `stopping-member.ts ADDRESS DIRECTORY`.
 */
import { Mutex } from '../../../src/entries/coordination.ts';
import { openStore } from '../../../src/entries/coordination/node.ts';

const [, , address, directory] = process.argv;
const store = await openStore({ id: 'a', members: { a: address! }, directory: directory!, stopOnSignals: true });
const mutex = new Mutex(store, 'job');
await mutex.lock();
process.stdout.write('waits\n');
await mutex.lock();
