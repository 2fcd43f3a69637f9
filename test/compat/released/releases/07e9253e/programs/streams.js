// The deduplication window, a stuck group, and the commands `stream check`, `skip` and `replay-dead`.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openApp } from 'quorate/app';
import { commandLine } from '../../../program-support/command-line.js';
import { failUntilStuck } from '../../../program-support/stuck.js';
import { done, folder, hasFields, until } from '../../../program-support/tools.js';

const url = `sqlite:${join(folder(), 'app.db')}`;
const app = await openApp(url, { log() {} });
const { quorate } = commandLine({ QUORATE_URL: url });
const invoices = app.streams.stream('invoices', { partitions: 1 });
const records = ['good', 'bad', 'next'].map((id) => ({ id, key: 'ann', data: id }));
await invoices.append(records);
assert.equal((await invoices.status()).deduplicationWindowMs, 7 * 86_400_000);

const failing = await failUntilStuck(app.streams, 'invoices', 'billing', 'bad');
const group = invoices.group('billing');
const [{ partition, offset, id, key, error, canSkip, ...rest }] = (await group.status()).stuck;
assert.deepEqual([partition, offset, id, key, canSkip], [0, 1, 'bad', 'ann', true]);
assert.match(error, /no tax number/);
hasFields(rest, { attempts: 'number', since: 'number' });
assert.equal((await quorate('stream', 'check')).code, 1);

await quorate('stream', 'skip', 'invoices', 'billing', '0', '1');
await until('the record is a dead letter', async () => (await group.status()).dead === 1);
await group.untilCaughtUp();
await failing.close();

const handled = [];
invoices.consume('billing', ({ id }) => void handled.push(id));
await until('the consumer has joined', async () => (await group.status()).members.length > 0);
await quorate('stream', 'replay-dead', 'invoices', 'billing');
await until('the dead letter is replayed', async () => (await group.status()).dead === 0);
assert.deepEqual(handled, ['bad']);
assert.equal((await quorate('stream', 'check')).code, 0);

await invoices.trim('end');
assert.equal((await invoices.append(records)).added, 0, 'the ids of trimmed records are remembered');
await app.close();
done();
