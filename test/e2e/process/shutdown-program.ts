/*
 * A program with three components that stop on signals. Usage: `shutdown-program.ts FLAG...`, where each flag enables
 * an extra behaviour.
 */
import { createServer } from 'node:net';
import { ClosedError } from '../../../src/entries/core.ts';
import { stopOnSignals } from '../../../src/entries/state/node.ts';

const hasFlag = (flag: string): boolean => process.argv.includes(flag);
const print = (line: string): void => void process.stdout.write(`${line}\n`);
/** Resolves when the test closes stdin. */
const released = new Promise((resolve) => process.stdin.resume().on('end', resolve));
/** Keeps the process alive. */
const server = createServer().listen(0, '127.0.0.1');

/** Simulates a request that is still running after all components have stopped. */
async function finishRequests(): Promise<void> {
  print('handler');
  await released;
  print('request finished');
  server.close();
}

if (hasFlag('once')) process.once('SIGTERM', () => void finishRequests());
stopOnSignals(() => print('store'));
stopOnSignals(() => print('removed'))();
stopOnSignals(
  async () => {
    print('worker begins');
    if (hasFlag('throws')) throw new Error('the worker is stuck');
    if (hasFlag('closed')) void Promise.reject(new ClosedError('the store'));
    await (hasFlag('hangs') ? released : new Promise(setImmediate));
    print('worker ends');
  },
  {
    ...(hasFlag('limit') && { timeoutMs: 1 }),
    ...(hasFlag('onError') && { onError: (error) => print(`onError: ${(error as Error).name}`) }),
    ...(hasFlag('log') && { log: (level, event) => print(`${level}: ${event}`) }),
  },
);
stopOnSignals(() => print('server'));
if (hasFlag('on')) process.on('SIGTERM', () => void finishRequests());
if (hasFlag('raises')) {
  process.on('SIGTERM', function raise() {
    process.off('SIGTERM', raise).kill(process.pid, 'SIGTERM');
    setImmediate(() => setImmediate(print, 'raised')); // after the signal has been delivered
  });
}
if (hasFlag('exit')) process.on('exit', () => print('flushed'));
print(`ready as ${process.pid}`);
