import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import type { ClientLoadResult, Run, ToClient } from './client.ts';

type Answer = ClientLoadResult | { readonly error: string };

/** Controls the `client.ts` process, which runs all clients of a cluster and exits when its parent does. */
export class Clients {
  readonly #process: ChildProcess;
  readonly #ended: Promise<unknown>;

  constructor(execArgv = process.execArgv) {
    const program = fileURLToPath(new URL('./client.ts', import.meta.url));
    this.#process = fork(program, { execArgv, stdio: ['ignore', 'ignore', 'inherit', 'ipc'] });
    this.#ended = once(this.#process, 'exit');
  }

  /** Performs one run, and resolves with its results or its error. */
  async run(run: Run): Promise<Answer> {
    const answered = once(this.#process, 'message') as Promise<[Answer]>;
    this.#send({ type: 'run', run });
    const ended = this.#ended.then(() => Promise.reject(new Error('the client process has ended')));
    return (await Promise.race([answered, ended]))[0];
  }

  /** Stops the current run. Clients finish their in-flight puts. */
  endRun(): void {
    this.#send({ type: 'end' });
  }

  /** Kills the process. */
  async stop(): Promise<void> {
    this.#process.kill('SIGKILL');
    await this.#ended;
  }

  #send(message: ToClient): void {
    this.#process.send(message);
  }
}
