// A signal ends a process whose own handler only takes note of it.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { stopOnSignals } from 'quorate/coordination/node';

if (process.argv.includes('service')) {
  const { setTimeout } = globalThis;
  globalThis.setTimeout = (callback, ms) => setTimeout(callback, ms / 100); // time passes faster
  setInterval(() => {}, 1000);
  process.once('SIGTERM', () => console.log('noted'));
  stopOnSignals(async () => console.log('stopped'));
  process.kill(process.pid, 'SIGTERM');
} else {
  const limit = { timeout: 25_000, killSignal: 'SIGKILL' };
  const { signal, stdout } = spawnSync(process.execPath, [fileURLToPath(import.meta.url), 'service'], limit);
  assert.equal(signal, 'SIGTERM');
  assert.deepEqual(String(stdout).trim().split('\n').sort(), ['noted', 'stopped']);
}
