// A journal of the user's own records is being encrypted. Some of them happen to begin like encrypted ones.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { EncryptedJournal } from 'quorate/storage/encrypted';
import { MemoryJournal } from 'quorate/storage/memory';
import { done } from '../../../program-support/tools.js';

const bodies = [createHash('sha512').digest(), Buffer.from('paid by card. '.repeat(5)), Buffer.alloc(62)];
const records = bodies.map((body, at) => ({ group: 'orders', index: at + 1, data: Uint8Array.of(0xc1, 1, ...body) }));
const plain = new MemoryJournal();
await plain.append(records);
const journal = new EncryptedJournal(plain, { keys: [new Uint8Array(32).fill(7)], acceptPlain: true });
const replayed = [];
for await (const { record } of journal.replay()) replayed.push(record);
assert.deepEqual(replayed, records);
await journal.close();
done();
