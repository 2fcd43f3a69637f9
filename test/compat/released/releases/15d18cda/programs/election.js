// `Election.run` campaigns again after each term, and resolves once the store is closed.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Election, memoryStore } from 'quorate/coordination';
import { done, until } from '../../../program-support/tools.js';

const store = memoryStore();
const election = new Election(store, 'reports');
const tokens = [];
const running = election.run(({ token, signal }) => (tokens.push(token), once(signal, 'abort')));
await until('the first term begins', () => tokens.length === 1);
await election.resign();
await until('the second term begins', () => tokens.length === 2);
assert.ok(tokens[1] > tokens[0]);
await store.close();
await running;
done();
