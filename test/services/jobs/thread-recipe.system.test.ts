import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { Job } from '../../../src/entries/jobs.ts';
import { memoryJobs } from '../../../src/entries/jobs/embedded.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';

/** Extracts the guide's code files into a temporary folder. Returns a function that maps a file name to its URL. */
async function copyRecipe(): Promise<(name: string) => URL> {
  const folder = await temporaryDirectory();
  const guide = await readFile('docs/guide/engines/jobs-threads.md', 'utf8');
  const entry = pathToFileURL('src/entries/jobs/embedded.ts').href;
  for (const [, name, code] of guide.matchAll(/^```js\n\/\/ (\S+)\n([^]*?)^```$/gm))
    await writeFile(join(folder, name!), code!.replace('quorate/jobs/embedded', entry));
  return (name) => pathToFileURL(join(folder, name));
}

/** Starts a queue whose worker runs the guide's computation in a thread, or `code` if given. */
async function startQueue(code?: string) {
  const urlOf = await copyRecipe();
  if (code !== undefined) await writeFile(urlOf('primes.mjs'), code);
  const recipe = (await import(urlOf('in-thread.mjs').href)) as { inThread(file: URL, job: Job): Promise<unknown> };
  const jobs = memoryJobs({ onError() {} });
  onTestFinished(() => jobs.close());
  const queue = jobs.queue('primes', { maxAttempts: 1 });
  queue.work((job) => recipe.inThread(urlOf('primes.mjs'), job));
  return queue;
}

it("the guide's worker-thread program prints its result", async () => {
  using log = vi.spyOn(console, 'log').mockReturnValue();
  await import((await copyRecipe())('main.mjs').href);
  expect(log).toHaveBeenCalledExactlyOnceWith(9592);
});

it('an endless computation reports progress, and cancelling it unblocks its key', async () => {
  const queue = await startQueue();
  const endless = await queue.add({ below: 1e15 }, { key: 'k' });
  const next = await queue.add({ below: 10 }, { key: 'k' });
  await expect.poll(() => queue.get(endless.id)).toHaveProperty('progress');
  await queue.cancel(endless.id);
  expect(await queue.result(next.id)).toBe(4);
});

it.each([
  ['throw new Error("out of range")', 'out of range'],
  ['(await import("node:worker_threads")).parentPort.postMessage(42)', 'must post { result }'],
  ['process.exit(3)', 'code 3 and no result'],
])('%s in the thread fails the job', async (code, message) => {
  const queue = await startQueue(code);
  await expect(queue.result((await queue.add(1)).id)).rejects.toThrow(message);
});
