import { onTestFinished } from 'vitest';
import type { EndpointSource, Members, Transport } from '../../../src/entries/core.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { createTransport } from '../../../src/entries/transport/custom.ts';
import { nextTurn } from '../../support/next-turn.ts';

/** Names that every source can list and every consumer can use. The process under test is `A`. */
export const [A, B, C] = ['10.0.0.1:80', '10.0.0.2:80', '10.0.0.3:80'] as const;

/** A source that lists `A` and `B`. */
export interface SourceRow {
  readonly source: EndpointSource;
  /** Makes the source list `C` too. */
  add(): unknown;
  /** Makes the source stop listing `C`. */
  remove(): unknown;
}

/** A part that has been given members. */
export interface Consumer {
  /** The members that the part uses, including `A`. */
  names(): readonly string[];
  close(): unknown;
}

export type OpenConsumer<Forms = Members> = (members: Forms, scene: Scene) => Consumer | Promise<Consumer>;

/** The exports that have a row, or a reason to have none. */
export function namesIn(rows: object, exempt: Record<string, string>): string[] {
  return [...Object.keys(rows).map((title) => title.split(':')[0]!), ...Object.values(exempt).join(' ').split(/\s+/)];
}

/** Processes on a custom transport that delivers by address, so that a wrong address loses packets. */
export class Scene {
  readonly clock = new VirtualClock(0, 1_700_000_000_000);
  readonly reports: unknown[] = [];
  readonly options = { clock: this.clock, onError: (error: unknown): void => void this.reports.push(error) };
  readonly #listening = new Map<string, ReturnType<typeof createTransport>>();
  readonly #parts: { close(): unknown }[] = [];
  #count = 0;

  constructor() {
    onTestFinished(async () => {
      for (const part of this.#parts.reverse()) await this.settle(part.close());
    });
  }

  own<Part extends { close(): unknown }>(part: Part): Part {
    return (this.#parts.push(part), part);
  }

  /** A transport that listens at `address`. */
  transport(id: string, address = id, addresses: Record<string, string> = {}): Transport {
    const send = (packet: Uint8Array, to: { address: string }): void =>
      void this.clock.after(1, () => this.#listening.get(to.address)?.receive(packet));
    const transport = createTransport({ id, address, addresses, send, onError() {} });
    this.#listening.set(address, transport);
    return this.own(transport);
  }

  /** Returns the transport of the next consumer. By default each has a new one, which no peer can reach. */
  consumerTransport = (): Transport => this.transport(A, `consumer-${++this.#count}`);

  /** A name for a channel or a group that no other part has. */
  newChannel(): string {
    return `channel-${++this.#count}`;
  }

  gpid(): { ip: string; port: number; startTimeUs: number; pid: number } {
    return { ip: '10.0.0.1', port: 80, startTimeUs: 1, pid: ++this.#count };
  }

  /** Advances the clock, and lets streams deliver their data. */
  async run(ms: number): Promise<void> {
    await this.clock.run(ms);
    await nextTurn();
  }

  /** Advances the clock until `work` settles. */
  async settle<Result>(work: Result): Promise<Awaited<Result>> {
    let isSettled = false;
    const result = Promise.resolve(work).finally(() => (isSettled = true));
    result.catch(() => {});
    for (let step = 0; step < 2000 && !isSettled; step++) await this.run(step === 0 ? 0 : 50);
    if (!isSettled) throw new Error('the call did not settle within 100 s');
    return result;
  }

  /** Advances the clock until `condition` holds, or for 100 s. */
  async runUntil(condition: () => boolean): Promise<void> {
    for (let step = 0; step < 400 && !condition(); step++) await this.run(250);
  }
}
