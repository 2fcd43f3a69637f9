/**
 * Runs each suite that the parent requests, and replies whether it passed. Each run reloads the sources in a new
 * worker.
 */
import { createVitest } from 'vitest/node';

const vitest = await createVitest('test', { watch: false, bail: 1, maxWorkers: 1, cache: false, reporters: [{}] });
await vitest.standalone();

async function runSuite(suite: string): Promise<boolean> {
  const files = await vitest.globTestSpecifications([suite]);
  const { unhandledErrors } = await vitest.runTestSpecifications(files);
  return files.length > 0 && unhandledErrors.length === 0 && files.every(({ testModule }) => testModule?.ok());
}

process.on('message', (suite: string) => void runSuite(suite).then((passed) => process.send!(passed)));
process.on('disconnect', () => process.kill(-process.pid, 'SIGKILL'));
process.send!('ready');
