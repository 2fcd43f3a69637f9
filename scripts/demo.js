/** Runs the demo against the built package, from any shell. */
process.env['TSX_DISABLE_CACHE'] = '1';
process.env['TSX_TSCONFIG_PATH'] = 'tsconfig.run.json';
process.execArgv.push('--import', 'tsx'); // for the servers that the demo forks

// npm passes a signal only to its shell, and some shells exit without passing it on.
const shell = process.ppid;
const watch = setInterval(() => {
  if (process.ppid === shell) return;
  clearInterval(watch);
  process.kill(process.pid, 'SIGTERM');
}, 100).unref();

await import(import.meta.resolve('tsx'));
await import(new URL('../examples/replicated-kv/main.ts', import.meta.url).href);
