// Runs checks concurrently in child processes, and prints their results.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { availableParallelism } from 'node:os';
import { CHECKOUT } from './environment.mjs';

/** Two checks per core, since they mostly wait. test/e2e/process/free-ports.ts has eight ranges, and this process uses one. */
const LANES = Math.min(7, 2 * availableParallelism());
const LONGEST_MS = 900_000;

const running = new Set();
process.on('exit', () => running.forEach((child) => child.kill()));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

/** Runs Node.js and resolves with its output. Rejects with the output if the exit code is not 0. */
async function runNode(lane, args) {
  // Node.js reads extra certificates at each start, and no check needs them.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: undefined, VITEST_POOL_ID: `${lane + 1}` };
  const child = spawn(process.execPath, args, { cwd: CHECKOUT, env, timeout: LONGEST_MS, killSignal: 'SIGKILL' });
  running.add(child);
  let said = '';
  for (const stream of [child.stdout, child.stderr]) stream.on('data', (data) => (said += data));
  const [code, signal] = await once(child, 'close');
  running.delete(child);
  if (code === 0) return said;
  throw new Error(`${said}${child.killed ? `not over after ${LONGEST_MS / 1000} s` : `ended with ${code ?? signal}`}`);
}

async function runCheck(lane, { name, run }) {
  const startedAt = performance.now();
  const print = (how, rest) => {
    const seconds = ((performance.now() - startedAt) / 1000).toFixed(0);
    process.stdout.write(`${`${how.padEnd(7)}${name.padEnd(60)}${seconds.padStart(4)} s${rest}`.trimEnd()}\n`);
  };
  try {
    const summary = await run((...args) => runNode(lane, args));
    print('ok', `  ${summary?.trim().split('\n').at(-1) ?? ''}`);
    return true;
  } catch ({ message }) {
    print('FAILED', `\n${message.replace(/^/gm, '       | ')}`);
    return false;
  }
}

/**
 * Starts the checks in order, prints the totals, and sets the exit code. Resolves with whether all passed.
 *
 * @param checks - each with `name` and `run(node)`, which rejects on a failure. The last line of its result is printed.
 */
export async function runChecks(checks) {
  const waiting = checks.values();
  let failed = 0;
  const work = async (_, lane) => {
    for (const check of waiting) if (!(await runCheck(lane, check))) failed++;
  };
  await Promise.all(Array.from({ length: LANES }, work));
  process.stdout.write(`${failed === 0 ? 'ok' : 'FAILED'}: ${checks.length - failed} passed, ${failed} failed\n`);
  process.exitCode = failed === 0 ? 0 : 1;
  return failed === 0;
}
