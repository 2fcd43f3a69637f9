/**
 * Preloaded into a program to kill its process at crash point number CRASH_AT. There is a crash point before and after
 * each call that changes a file or starts a process.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const crashAt = Number(process.env.CRASH_AT ?? Infinity);
let moments = 0;

function moment() {
  if (++moments === crashAt) process.kill(process.pid, 'SIGKILL');
}

/** @type {[Record<string, any>, string[]][]} */
const changing = [
  [fs, ['mkdirSync', 'writeFileSync', 'openSync', 'writeSync', 'renameSync', 'rmSync']],
  [childProcess, ['spawn']],
];
for (const [module, names] of changing) {
  for (const name of names) {
    const original = module[name];
    module[name] = (/** @type {unknown[]} */ ...args) => {
      moment();
      const result = original(...args);
      moment();
      return result;
    };
  }
}
syncBuiltinESMExports();
process.on('exit', () => process.stdout.write(`moments ${moments}\n`));
