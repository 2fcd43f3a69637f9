import { isQuorateError } from '../../base/core/errors.js';
import type { CallOptions } from '../../io/requests/call-options.js';

/** Larger commands get an entry of their own: what an entry costs is little beside them. */
const LARGEST_BYTES = 4096;

/** A batch takes no more commands from this size on, so that it fits into the messages of all members. */
const FULL_BYTES = 16_384;

/** A command that waits for the others of its batch. */
interface Call<Answer> {
  readonly command: Uint8Array;
  readonly resolve: (answer: Answer | Promise<Answer>) => void;
}

/** What a {@link Batcher} is made with. */
export interface BatcherOptions<Answer> {
  /** Proposes one command. */
  readonly propose: (command: Uint8Array, options?: CallOptions) => Promise<Answer>;
  /** Proposes several together. */
  readonly proposeBatch: (commands: readonly Uint8Array[]) => Promise<readonly (Answer | Promise<Answer>)[]>;
}

/**
 * Proposes commands that come together as one batch: a client as one request, a leader as one entry of the log. It waits for no others: they would
 * miss the next message to the followers, and one more of those costs more than many entries.
 */
export class Batcher<Answer> {
  readonly #options: BatcherOptions<Answer>;
  #calls: Call<Answer>[] = [];
  #bytes = 0;

  constructor(options: BatcherOptions<Answer>) {
    this.#options = options;
  }

  /** Proposes a command, behind those that came before it. One with options goes alone. */
  propose(command: Uint8Array, options?: CallOptions): Promise<Answer> {
    if (options !== undefined || command.length > LARGEST_BYTES) {
      this.#flush();
      return this.#options.propose(command, options);
    }
    return new Promise((resolve) => {
      if (this.#calls.length === 0) queueMicrotask(this.#flush);
      this.#calls.push({ command, resolve });
      this.#bytes += command.length;
      if (this.#bytes >= FULL_BYTES) this.#flush();
    });
  }

  readonly #flush = (): void => {
    const calls = this.#calls;
    if (calls.length === 0) return;
    this.#calls = [];
    this.#bytes = 0;
    if (calls.length > 1) void this.#proposeAll(calls);
    else calls[0]!.resolve(this.#options.propose(calls[0]!.command));
  };

  async #proposeAll(calls: readonly Call<Answer>[]): Promise<void> {
    const { propose, proposeBatch } = this.#options;
    try {
      const answers = await proposeBatch(calls.map(({ command }) => command));
      for (let i = 0; i < calls.length; i++) calls[i]!.resolve(answers[i]!);
    } catch (error) {
      // One of them may be the reason why nothing of the batch has happened: the others must not suffer for it.
      const mayGoOn = isQuorateError(error) && error.outcome === 'failed';
      for (const { command, resolve } of calls) resolve(mayGoOn ? propose(command) : Promise.reject(error));
    }
  }
}
