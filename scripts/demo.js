/** Runs the demo against the built package, from any shell. */

// npm passes a signal only to its shell, and some shells exit without passing it on.
const shell = process.ppid;
const watch = setInterval(() => {
  if (process.ppid === shell) return;
  clearInterval(watch);
  process.kill(process.pid, 'SIGTERM');
}, 100).unref();

await import('../examples/replicated-kv/main.ts');
