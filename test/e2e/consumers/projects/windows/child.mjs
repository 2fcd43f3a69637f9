import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

/** Starts a Node.js program, and collects the lines that it prints. */
export function start(...args) {
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const lines = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  return {
    lines,
    /** Waits for `count` more lines. */
    async prints(count) {
      for (const goal = lines.length + count; lines.length < goal; await sleep(10))
        if (child.exitCode !== null) throw new Error(`${args.join(' ')} exited with ${child.exitCode}`);
    },
    async kill() {
      child.kill('SIGKILL');
      await closed;
    },
  };
}
