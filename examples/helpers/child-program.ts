import { fork, type ChildProcess, type Serializable } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** Runs a program in a child process that can be stopped and restarted. */
export class ChildProgram {
  readonly #file: string;
  readonly #onMessage: (message: unknown) => void;
  #child: ChildProcess | undefined;

  /** @param onMessage - receives every message from the child except the first */
  constructor(file: URL, onMessage: (message: unknown) => void = () => {}) {
    this.#file = fileURLToPath(file);
    this.#onMessage = onMessage;
  }

  /** Starts the child, sends it `task`, and resolves with its first message. */
  async start(task: Serializable): Promise<unknown> {
    // Standard output is reserved for the parent.
    const child = (this.#child = fork(this.#file, { stdio: ['ignore', 'ignore', 'inherit', 'ipc'] }));
    child.send(task, () => {});
    const ended = once(child, 'exit').then(() => Promise.reject(new Error('a process ended as it started')));
    const [first] = (await Promise.race([once(child, 'message'), ended])) as [unknown];
    ended.catch(() => {}); // an exit after startup is not an error
    child.on('message', this.#onMessage);
    return first;
  }

  /** The child's process id; `undefined` if it is not running. */
  get pid(): number | undefined {
    return this.#child?.exitCode === null && this.#child.signalCode === null ? this.#child.pid : undefined;
  }

  /** Sends a message to the child, if it is running. */
  tell(message: Serializable): void {
    this.#child?.send(message, () => {});
  }

  /** Stops the child. SIGTERM lets it finish in-flight requests; SIGKILL does not. */
  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#child;
    this.#child = undefined;
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return;
    child.kill(signal);
    await once(child, 'exit');
  }
}
