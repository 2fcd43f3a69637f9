import type { CommittedCommand, StateMachine } from '../../../src/entries/host.ts';

/** A constant-size state machine that counts commands and returns the count. */
export class Tally implements StateMachine<number> {
  #count = 0;

  apply(commands: readonly CommittedCommand[]): number[] {
    return commands.map(() => ++this.#count);
  }

  snapshot(): Iterable<Uint8Array> {
    return [new TextEncoder().encode(String(this.#count))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.#count = Number(text);
  }
}
