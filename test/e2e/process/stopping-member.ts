/*
 * A member of a store that waits for a lock of its own when a signal comes: `stopping-member.ts ADDRESS DIRECTORY`.
 */
import { Mutex } from '../../../src/entries/coordination.js';
import { openStore } from '../../../src/entries/coordination/node.js';

const [, , address, directory] = process.argv;
const store = await openStore({ id: 'a', members: { a: address! }, directory: directory!, stopOnSignals: true });
const mutex = new Mutex(store, 'job');
await mutex.lock();
process.stdout.write('waits\n');
await mutex.lock();
