import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';

/** A child's response: a value or an error. */
type Answer = { readonly value: unknown } | { readonly error: string };

/**
 * A child process that handles requests one at a time, and starts on the first request. Its program calls
 * {@link answer}.
 */
export class Child<Question, Value> {
  readonly #program: URL;
  readonly #flags: readonly string[];
  #process: ChildProcess | null = null;
  #ended: Promise<never> = new Promise(() => {});
  #last: Promise<unknown> = Promise.resolve();

  /** @param flags - for Node.js */
  constructor(program: URL, flags: readonly string[] = []) {
    this.#program = program;
    this.#flags = flags;
  }

  get isRunning(): boolean {
    return this.#process !== null;
  }

  /** Sends a request once all earlier requests have been answered. */
  ask(question: Question): Promise<Value> {
    const result = this.#last.then(() => this.#ask(question));
    this.#last = result.catch(() => {});
    return result;
  }

  async #ask(question: Question): Promise<Value> {
    const child = (this.#process ??= this.#start());
    const answered = once(child, 'message') as Promise<[Answer]>;
    child.send(question as object);
    const [answer] = await Promise.race([answered, this.#ended]);
    if ('error' in answer) throw new Error(answer.error);
    return answer.value as Value;
  }

  #start(): ChildProcess {
    const child = fork(fileURLToPath(this.#program), {
      execArgv: [...process.execArgv, '--expose-gc', '--no-deprecation', ...this.#flags],
      serialization: 'advanced', // JSON has no NaN or Infinity
    });
    this.#ended = once(child, 'exit').then(([code]) => Promise.reject(new Error(`the process ended: ${code}`)));
    this.#ended.catch(() => {});
    return child;
  }

  /** Disconnects, which makes the process exit. */
  close(): void {
    this.#process?.disconnect();
    this.#process = null;
  }
}

/** Runs in the child: handles requests until the parent disconnects. */
export function answer<Question>(handler: (question: Question) => unknown): void {
  const reply = (value: Answer): void => void process.send!(value);
  process.on('message', (question) => {
    Promise.resolve()
      .then(() => handler(question as Question))
      .then(
        (value) => reply({ value }),
        (error: unknown) => reply({ error: error instanceof Error ? (error.stack ?? error.message) : String(error) }),
      );
  });
  process.on('disconnect', () => process.exit(0));
}
