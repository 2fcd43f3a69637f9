import type { CommittedCommand, StateMachine } from '../../../src/entries/host.ts';

/** A state machine that stores each command as a line, and returns the line count. */
export class Lines implements StateMachine<number> {
  lines: string[] = [];

  apply(commands: readonly CommittedCommand[]): number[] {
    return commands.map(({ data }) => this.lines.push(new TextDecoder().decode(data)));
  }

  snapshot(): Iterable<Uint8Array> {
    return [new TextEncoder().encode(this.lines.join('\n'))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    let text = '';
    for await (const chunk of chunks) text += new TextDecoder().decode(chunk);
    this.lines = text.split('\n');
  }
}
