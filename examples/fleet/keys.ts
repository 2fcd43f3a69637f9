import type { Script } from './script.ts';

/** The help text for keyboard commands. */
export const KEYS = 'k kills one, p has one stand still for 20 s, c cuts the network, j joins it again, q ends';

/**
 * Handles key presses until `q`, then restores the terminal.
 *
 * @param started - until it resolves, only the quit keys work
 */
export async function readKeys(script: Script, started: Promise<void>): Promise<void> {
  const { stdin } = process;
  let isStarted = false;
  const failure = started.then(() => {
    isStarted = true;
    return new Promise<never>(() => {});
  });
  const actions: Readonly<Record<string, () => Promise<void>>> = {
    k: () => script.kill(1),
    p: () => script.pause(1),
    c: () => script.cut(),
    j: () => script.join(),
  };
  const read = async (): Promise<void> => {
    for await (const keys of stdin) {
      for (const key of String(keys)) {
        if (key === 'q' || key === '\u0003') return; // in raw mode Ctrl-C is a key
        if (isStarted) void actions[key]?.();
      }
    }
  };
  stdin.setRawMode(true);
  try {
    await Promise.race([read(), failure]);
  } finally {
    stdin.setRawMode(false);
  }
}
