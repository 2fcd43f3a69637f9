/*
 * A program with three components that stop on signals. Usage: `shutdown-program.ts FLAG...`, where each flag enables
 * an extra behaviour.
 */
import { createServer } from 'node:net';
import { ClosedError } from '../../../src/entries/core.js';
import { stopOnSignals } from '../../../src/entries/state/node.js';

const has = (word: string): boolean => process.argv.includes(word);
const say = (line: string): void => void process.stdout.write(`${line}\n`);
/** Resolves when the test closes stdin. */
const released = new Promise((resolve) => process.stdin.resume().on('end', resolve));
/** Keeps the process alive. */
const server = createServer().listen(0, '127.0.0.1');

/** Simulates a request that is still running after all components have stopped. */
async function finishRequests(): Promise<void> {
  say('handler');
  await released;
  say('request finished');
  server.close();
}

if (has('once')) process.once('SIGTERM', () => void finishRequests());
stopOnSignals(() => say('store'));
stopOnSignals(() => say('removed'))();
stopOnSignals(
  async () => {
    say('worker begins');
    if (has('throws')) throw new Error('the worker is stuck');
    if (has('closed')) void Promise.reject(new ClosedError('the store'));
    await (has('hangs') ? released : new Promise(setImmediate));
    say('worker ends');
  },
  {
    ...(has('limit') && { timeoutMs: 1 }),
    ...(has('onError') && { onError: (error) => say(`onError: ${(error as Error).name}`) }),
    ...(has('log') && { log: (level, event) => say(`${level}: ${event}`) }),
  },
);
stopOnSignals(() => say('server'));
if (has('on')) process.on('SIGTERM', () => void finishRequests());
if (has('raises')) {
  process.on('SIGTERM', function raise() {
    process.off('SIGTERM', raise).kill(process.pid, 'SIGTERM');
    setImmediate(() => setImmediate(say, 'raised')); // after the signal has been delivered
  });
}
if (has('exit')) process.on('exit', () => say('flushed'));
say(`ready as ${process.pid}`);
