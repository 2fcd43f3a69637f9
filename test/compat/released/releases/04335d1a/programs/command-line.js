// The commands for jobs, streams and backups as scripts use them, with their flags, JSON and exit codes.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { openJobs } from 'quorate/jobs/node';
import { openStreams } from 'quorate/stream/node';
import { commandLine } from '../../../program-support/command-line.js';
import { freeAddresses } from '../../../program-support/ports.js';
import { done, folder, hasFields } from '../../../program-support/tools.js';

const addresses = await freeAddresses('jobs', 'streams');
const jobs = await openJobs({ id: 'a', members: { a: addresses.jobs }, directory: folder() });
const { quorate, output, json } = commandLine({ QUORATE_MEMBERS: `a=${addresses.jobs}` });
await output('jobs', 'add', 'mails', '{"to":"ann"}', '--id', 'one', '--key', 'ann', '--priority=-5', '--create');
const [job] = await json('jobs', 'show', 'mails', 'one');
assert.deepEqual([job.input, job.key, job.priority, job.state], [{ to: 'ann' }, 'ann', -5, 'waiting']);
assert.equal((await quorate('jobs', 'remove', 'mails', 'one', 'unknown')).code, 1);
assert.equal((await jobs.queue('mails').counts()).waiting, 1);
await output('cluster', 'backup', join(folder(), 'backup'), '--group', 'jobs');
await jobs.close();

const streams = await openStreams({ id: 'a', members: { a: addresses.streams }, directory: folder() });
const member = ['--member', `a=${addresses.streams}`];
await streams.stream('orders').append([1, 2, 3].map((data) => ({ key: 'ann', data })));
const records = await json('stream', 'tail', 'orders', '--last', '2', ...member);
assert.deepEqual(
  records.map(({ data }) => data),
  [2, 3],
);
hasFields(records[0], { key: 'string', partition: 'number', offset: 'number' });
await output('stream', 'seek', 'orders', 'mail', records[0].position, '--create', ...member);
assert.equal((await streams.stream('orders').group('mail').status()).lag, 1);
await streams.close();
done();
