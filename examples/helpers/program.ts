import { UsageError } from './errors.ts';

/** Signals that stop an example, with their conventional exit codes. */
const SIGNALS = { SIGINT: 130, SIGTERM: 143, SIGHUP: 129 } as const;

let code: number | null = null;

/** Rejects on the first signal. Later signals are ignored, because shutdown has already begun. */
export const interrupted = new Promise<never>((_, reject) => {
  for (const [signal, exitCode] of Object.entries(SIGNALS)) {
    process.on(signal, () => {
      code ??= exitCode;
      reject(new Error(signal));
    });
  }
});

interrupted.catch(() => {}); // avoid an unhandled rejection

/**
 * Runs `main` and exits with the code that it returns. If `main` throws, exits with the signal's code after an
 * interrupt; otherwise prints the error's first line, and exits with 2 for a `UsageError` or 1 for any other error.
 */
export async function runProgram(main: () => Promise<number>): Promise<never> {
  for (const stream of [process.stdout, process.stderr]) {
    stream.on('error', () => {}); // ignore a closed pipe; the exit code still reports the result
  }
  process.exit(await main().catch(exitCodeOf));
}

function exitCodeOf(error: unknown): number {
  if (code !== null) return code;
  const message = error instanceof Error ? error.message : String(error);
  process.stderr.write(`${message.split('\n', 1)[0]}\n`);
  return error instanceof UsageError ? 2 : 1;
}
