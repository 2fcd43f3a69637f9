// Child processes that run either version, and are killed when this process exits.
import { fork } from 'node:child_process';
import { PATIENCE_MS, sleep } from './waiting.mjs';

const children = new Set();
// Prepended, so that the children are killed before their folders are removed.
process.prependListener('exit', () => children.forEach((child) => child.kill('SIGKILL')));
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(1));

/** A child process that serves IPC requests with `answer` from `mixed/programs/ipc.js`. */
export class Program {
  /** The child's stderr output. */
  said = '';
  #child;
  #ended;
  #waiting = new Map();
  #asked = 0;

  /** @param version - old or new */
  constructor(version, path, settings) {
    this.version = version;
    this.#child = fork(path, [JSON.stringify(settings)], { stdio: ['ignore', 'inherit', 'pipe', 'ipc'] });
    children.add(this.#child);
    this.#child.stderr.on('data', (data) => (this.said += data));
    this.#child.on('message', (message) => this.#waiting.get(message.number)?.(message));
    this.#ended = new Promise((resolve) => this.#child.once('close', resolve));
    this.ready = this.#answer(0);
  }

  /** Calls a function in the child, and resolves with the result. */
  ask(question, ...args) {
    const number = ++this.#asked;
    this.#child.send({ number, question, args }, () => {});
    return this.#answer(number);
  }

  kill(signal) {
    this.#child.kill(signal);
  }

  /** Sends the child a signal, and resolves with its exit code. */
  stop(signal = 'SIGTERM') {
    this.kill(signal);
    return Promise.race([this.#ended, sleep(PATIENCE_MS).then(() => 'it does not end')]);
  }

  async #answer(number) {
    let timer;
    const { result, error } = await new Promise((resolve) => {
      const fail = (what) => resolve({ error: `it ${what}, and said: ${this.said}` });
      this.#waiting.set(number, resolve);
      timer = setTimeout(fail, PATIENCE_MS, 'does not answer');
      void this.#ended.then(() => fail('has ended'));
    });
    clearTimeout(timer);
    this.#waiting.delete(number);
    if (error !== undefined) throw new Error(error);
    return result;
  }
}
