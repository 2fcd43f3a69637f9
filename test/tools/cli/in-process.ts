import { onTestFinished } from 'vitest';
import { runCommand } from '../../../src/tools/cli/run.ts';

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

interface Printed {
  out: string;
  error: string;
}

/** Starts a command in this process. `printed` grows while it runs. Its signal handlers are removed after the test. */
export function start(args: readonly string[], closed?: AbortSignal): { printed: Printed; code: Promise<number> } {
  const earlier = SIGNALS.flatMap((name) => process.listeners(name));
  onTestFinished(() => {
    for (const name of SIGNALS)
      for (const handler of process.listeners(name)) if (!earlier.includes(handler)) process.off(name, handler);
  });
  const printed = { out: '', error: '' };
  const to = (name: keyof Printed) => (text: string) => void (printed[name] += text);
  return { printed, code: runCommand(args, { out: to('out'), error: to('error'), closed }) };
}

/** Runs a command in this process. */
export async function quorate(...args: readonly string[]): Promise<Printed & { code: number }> {
  const { printed, code } = start(args);
  return { code: await code, ...printed };
}

/** Returns a function that calls only the most recently registered SIGHUP handler, to stop a single command. */
export function latestSighupHandler(): () => void {
  const handler = process.listeners('SIGHUP').at(-1)!;
  return () => handler('SIGHUP');
}
