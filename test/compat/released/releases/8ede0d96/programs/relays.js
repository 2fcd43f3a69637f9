// Three relays of one process reach one broker by different functions.
import assert from 'node:assert/strict';
import Sqlite from 'libsql';
import { Outbox, sqliteDatabase } from 'quorate/transaction';
import { done, until } from '../../../program-support/tools.js';

const outbox = new Outbox(sqliteDatabase(new Sqlite(':memory:')));
await outbox.createTable();
const keys = ['a', 'b', 'c'];
for (const key of keys) await outbox.database.transaction((query) => outbox.add(query, { key, body: null }));

const received = [];
const send = ({ key }) => void received.push(key);
const relays = [send, send.bind(null), async (message) => send(message)].map((each) => outbox.relay(each));
await until('all messages arrive', () => received.length >= keys.length, 60_000);
await Promise.all(relays.map((relay) => relay.close()));
assert.deepEqual(received.sort(), keys);
done();
