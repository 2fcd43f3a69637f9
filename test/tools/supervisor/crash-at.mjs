/**
 * Preloaded into a program to kill its process at crash point number CRASH_AT. There is a crash point before and after
 * each call that changes a file or starts a process.
 */
import childProcess from 'node:child_process';
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';

const crashAt = Number(process.env.CRASH_AT ?? Infinity);
let crashPoints = 0;

function maybeCrash() {
  if (++crashPoints === crashAt) process.kill(process.pid, 'SIGKILL');
}

/** @type {[Record<string, any>, string[]][]} */
const mutatingCalls = [
  [fs, ['mkdirSync', 'writeFileSync', 'openSync', 'writeSync', 'renameSync', 'rmSync']],
  [childProcess, ['spawn']],
];
for (const [module, names] of mutatingCalls) {
  for (const name of names) {
    const original = module[name];
    module[name] = (/** @type {unknown[]} */ ...args) => {
      maybeCrash();
      const result = original(...args);
      maybeCrash();
      return result;
    };
  }
}
syncBuiltinESMExports();
process.on('exit', () => process.stdout.write(`moments ${crashPoints}\n`));
