import { fork, type ChildProcess, type Serializable } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** A program of an example in a process of its own, which can be stopped and started again. */
export class ChildProgram {
  readonly #file: string;
  readonly #onMessage: (message: unknown) => void;
  #child: ChildProcess | undefined;

  /** @param onMessage - gets all that the program says after its first message */
  constructor(file: URL, onMessage: (message: unknown) => void = () => {}) {
    this.#file = fileURLToPath(file);
    this.#onMessage = onMessage;
  }

  /** Starts it, sends it what it needs, and resolves with its first message. */
  async start(task: Serializable): Promise<unknown> {
    // Standard output belongs to the example. `fork` passes on the loader that this process runs TypeScript with.
    const child = (this.#child = fork(this.#file, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] }));
    child.send(task, () => {});
    const ended = once(child, 'exit').then(() => Promise.reject(new Error('a process ended as it started')));
    const [first] = (await Promise.race([once(child, 'message'), ended])) as [unknown];
    ended.catch(() => {}); // from here on it may
    child.on('message', this.#onMessage);
    return first;
  }

  /** The id of its process; `undefined` while it does not run. */
  get pid(): number | undefined {
    return this.#child?.exitCode === null && this.#child.signalCode === null ? this.#child.pid : undefined;
  }

  /** Sends it one more message; none when it does not run. */
  tell(message: Serializable): void {
    this.#child?.send(message, () => {});
  }

  /** SIGTERM lets it answer what it has, SIGKILL does not. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }
}
