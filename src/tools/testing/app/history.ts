import type { Clock } from '../../../core/clock.ts';
import { messagePackCodec } from '../../../core/codec/messagepack.ts';
import { crc32 } from '../../../core/crc32.ts';
import { isError } from '../../../core/reason.ts';
import type { FaultPoints } from './fault-points.ts';

/** The maximum number of events in the log. */
const MAX_EVENTS = 1000;
/** How many of the latest events an error message shows. */
const MAX_SHOWN = 30;

/** The maximum number of duplicate executions of jobs and steps that an error message lists. */
const MAX_REPEATS = 5;

/** A test's trace: a readable log of the latest events, and a hash of all events and messages. */
export class History {
  readonly #seed: number;
  readonly #clock: Clock;
  readonly #codec = messagePackCodec();
  readonly #lines: string[] = [];
  readonly #explainedErrors = new WeakSet<Error>();
  readonly #points: FaultPoints;
  readonly #replay: string | undefined;
  #faults: { readonly text: string; readonly locate: () => readonly string[] }[] = [];
  #frozenSummary: string | undefined;
  #hash = 0;

  /** @param replay - how to repeat the run, if the seed is not enough */
  constructor(seed: number, clock: Clock, points: FaultPoints, replay: string | undefined) {
    this.#points = points;
    this.#replay = replay;
    this.#seed = seed;
    this.#clock = clock;
  }

  add(event: string): void {
    this.addMessage(event, null);
    if (this.#lines.push(`${(this.#clock.now() / 1000).toFixed(3)} s ${event}`) > MAX_EVENTS) this.#lines.shift();
  }

  /** Records a fault that was injected into the user's code. Error messages list the last three. */
  addFault(event: string, timerFrames: readonly string[], locate = (): readonly string[] => []): void {
    const text = [`Fault: ${event}`, ...timerFrames.map((frame) => frame.replace('at', 'set in'))].join('\n');
    this.#faults = [...this.#faults.slice(-2), { text, locate }];
  }

  /** Freezes the summary, so that later errors do not show the test app's shutdown. */
  end(): void {
    this.#frozenSummary = this.#summary();
  }

  #summary(): string {
    const repeats = this.#points.repeats.slice(-MAX_REPEATS).map((text) => `Repeated: ${text}`);
    const events = `in the simulation with ${this.format(MAX_SHOWN)}`;
    const places = this.#faults.flatMap(({ locate }) => {
      const lines = locate();
      return lines.length > 0 ? `Where: ${lines.join('\n  ')}` : [];
    });
    const rest =
      this.#replay === undefined
        ? [...places, events, `Replay: openTestApp({ seed: ${this.#seed} })`]
        : [this.#replay, ...places, events];
    return [...this.#faults.map(({ text }) => text), ...repeats, ...rest].join('\n');
  }

  /** Adds a message to the hash, without logging it. */
  addMessage(route: string, message: unknown): void {
    this.#hash = crc32(this.#codec.encode([this.#clock.now(), route, message]), this.#hash);
  }

  format(events = MAX_EVENTS): string {
    return [`seed ${this.#seed}, hash ${this.#hash.toString(16)}`, ...this.#lines.slice(-events)].join('\n  ');
  }

  /** Adds the seed and the last events to an error. It stays the same object, so test runners still show their diff. */
  explain(error: unknown): unknown {
    if (!isError(error) || this.#explainedErrors.has(error)) return error;
    this.#explainedErrors.add(error);
    const message = `${error.message}\n${this.#frozenSummary ?? this.#summary()}`;
    const stack = error.stack?.replace(error.message, () => message);
    for (const [name, value] of Object.entries({ message, stack }))
      Reflect.defineProperty(error, name, { value, writable: true, configurable: true });
    return error;
  }
}
