import type { CommittedCommand, StateMachine } from '../../../src/entries/host.ts';
import { withSessions, type SessionAnswer, type SessionMachine } from '../../../src/entries/host/sessions.ts';
import { encodeSessionCommand, type SessionCommand } from '../../../src/host/sessions/session-command.ts';

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** Encodes a string as UTF-8. */
export const bytes = (text: string): Uint8Array => encoder.encode(text);

/** A state machine that stores each command as a line, and returns the line with its number. */
export class Ledger implements StateMachine<unknown> {
  lines: string[] = [];
  /** The log index and line of each command, grouped by `apply` call. */
  readonly batches: [number, string][][] = [];
  /** Computes the result for a line. */
  answer = (line: string): unknown => `${this.lines.length}: ${line}`;

  apply(commands: readonly CommittedCommand[]): readonly unknown[] | Promise<readonly unknown[]> {
    this.batches.push(commands.map(({ index, data }) => [index, decoder.decode(data)]));
    return commands.map(({ data }) => {
      const line = decoder.decode(data);
      this.lines.push(line);
      return this.answer(line);
    });
  }

  snapshot(): Iterable<Uint8Array> {
    return [bytes(JSON.stringify(this.lines))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.lines = JSON.parse(decoder.decode(await collect(chunks))) as string[];
  }
}

/** Concatenates chunks. */
export async function collect(chunks: Iterable<Uint8Array> | AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const all: number[] = [];
  for await (const chunk of chunks) all.push(...chunk);
  return Uint8Array.from(all);
}

/** Splits bytes into chunks of the given size. */
export async function* splitChunks(all: Uint8Array, size: number): AsyncGenerator<Uint8Array> {
  for (let at = 0; at < all.length; at += size) yield all.subarray(at, at + size);
}

/** A single-member in-memory log. Each append is applied immediately, as one batch. */
export class Log {
  readonly ledger = new Ledger();
  readonly machine: SessionMachine = withSessions(this.ledger);
  index = 0;
  /** The time that commands are stamped with. */
  nowMs = 1_700_000_000_000;

  /** @param begins - `now` for a new log, or `long ago` for a log that still has the version 1 rules */
  constructor(begins: 'now' | 'long ago' = 'now') {
    if (begins === 'now') void this.machine.apply([{ index: 0, data: this.machine.firstCommand() }]);
  }

  /** Applies commands in one batch. */
  async append(...commands: readonly (SessionCommand | Uint8Array)[]): Promise<readonly SessionAnswer[]> {
    const batch = commands.map((command) => ({
      index: ++this.index,
      data: command instanceof Uint8Array ? command : encodeSessionCommand(command),
    }));
    return this.machine.apply(batch);
  }

  /** Applies one command. */
  async appendOne(command: SessionCommand | Uint8Array): Promise<SessionAnswer> {
    return (await this.append(command))[0]!;
  }

  /** Opens a session and returns its number. */
  async open(id: string, stampMs = this.nowMs): Promise<number> {
    const answer = await this.appendOne({ type: 'open', stampMs, id });
    if (answer.type !== 'opened') throw new Error(`not opened, but ${answer.type}`);
    return answer.session;
  }

  /** Builds a session command. */
  command(session: number, sequence: number, text = `line ${sequence}`, lowest = 1): SessionCommand {
    return { type: 'command', stampMs: this.nowMs, session, sequence, lowest, payload: bytes(text) };
  }

  keepAlive(session: number, lowest = 1): SessionCommand {
    return { type: 'keepAlive', stampMs: this.nowMs, session, lowest };
  }

  close(session: number): SessionCommand {
    return { type: 'close', stampMs: this.nowMs, session };
  }

  /** All bytes of a snapshot. */
  snapshot(): Promise<Uint8Array> {
    return collect(this.machine.snapshot());
  }
}

/** Builds a successful answer. */
export const result = (value: unknown): SessionAnswer => ({ type: 'result', result: value });

/** Builds a refusal. */
export const refused = (code: string, reason?: string): unknown => ({
  type: 'refused',
  code,
  ...(reason && { reason }),
});
