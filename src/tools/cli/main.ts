#!/usr/bin/env node
/**
 * The command `quorate` of the installed package.
 *
 * @module
 */
import { runCommand } from './run.ts';

// Aborts when standard output fails. Output errors never end the process, because a cluster member or an agent must
// keep running after the reader of its log has exited.
const closed = new AbortController();
process.stderr.on('error', () => {});
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (error.code !== 'EPIPE' && !closed.signal.aborted) {
    process.stderr.write(`quorate: standard output cannot be written: ${error.message}\n`);
    process.once('exit', () => (process.exitCode ||= 1));
  }
  closed.abort(error);
});

process.exitCode = await runCommand(process.argv.slice(2), {
  out: (text) => void process.stdout.write(text),
  error: (text) => void process.stderr.write(text),
  isTerminal: process.stdout.isTTY,
  closed: closed.signal,
});
