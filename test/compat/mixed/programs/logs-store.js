// The store in which the servers of scenarios/logs.mjs record their primary.
import { openStore } from 'quorate/coordination/node';
import { answer, settings } from './ipc.js';

const store = await openStore(settings);
await store.ready();
answer({});
