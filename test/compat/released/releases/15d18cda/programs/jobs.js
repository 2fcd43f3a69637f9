// `prefetch`, `maxDelayMs`, and two results that differ from 0.3.0.
import assert from 'node:assert/strict';
import { openApp } from 'quorate/app';
import { done, until } from '../../../program-support/tools.js';

const HOUR_MS = 3_600_000;
const app = await openApp('memory:');

const clicks = app.jobs.queue('clicks');
for (let number = 0; number < 200; number++) await clicks.add(number);
let [running, mostRunning, mostClaimed, handled] = [0, 0, 0, 0];
async function count() {
  mostRunning = Math.max(mostRunning, ++running);
  mostClaimed = Math.max(mostClaimed, (await clicks.counts()).running);
  running--;
  handled++;
}
clicks.work(count, { concurrency: 1, prefetch: 20 });
await until('all clicks are counted', () => handled === 200);
assert.equal(mostRunning, 1);
assert.ok(mostClaimed > 2, 'the worker claims jobs ahead of its slots');

const posts = app.jobs.queue('posts');
const debounce = { key: 'index', ifWaiting: 'replace', delayMs: HOUR_MS, maxDelayMs: HOUR_MS };
const first = await posts.get((await posts.add('first', debounce)).id);
await new Promise((resolve) => setTimeout(resolve, 50));
const second = await posts.get((await posts.add('second', debounce)).id);
assert.deepEqual([second.input, second.runAt], ['second', first.addedAt + HOUR_MS]);

// A debounce does not overwrite a job that has its own id.
await posts.add('draft', { id: 'post-1', key: 'post-1', delayMs: HOUR_MS });
const { id } = await posts.add('final', { key: 'post-1', delayMs: HOUR_MS, ifWaiting: 'replace' });
assert.deepEqual([(await posts.get('post-1')).input, (await posts.get(id)).input], ['draft', 'final']);

// A job that was cancelled during its delay keeps its due time.
await posts.add('later', { id: 'later', delayMs: HOUR_MS });
await posts.cancel('later');
await posts.retry('later');
assert.ok((await posts.get('later')).runAt > Date.now() + HOUR_MS / 2);
await app.close();
done();
