import { onTestFinished } from 'vitest';
import { memoryStreams, type Group } from '../../src/entries/stream.ts';
import { FlushingClock } from './queues.ts';

/** Streams in virtual time, on an engine whose `list` can be delayed. */
export class StreamsFixture {
  readonly clock = new FlushingClock(0, 1_800_000_000_000);
  readonly streams = memoryStreams({ clock: this.clock, onError: () => {} });
  /** A hook that is awaited before each call of `engine.list`. */
  before = async (): Promise<unknown> => undefined;
  /** The number of `engine.list` calls. */
  lists = 0;

  constructor() {
    const { engine } = this.streams;
    const list = engine.list.bind(engine);
    engine.list = async () => (this.lists++, await this.before(), list());
    onTestFinished(() => this.within(20_000, this.streams.close()));
  }

  /** Advances the clock by `ms` and returns the result of `promise`. */
  async within<Result>(ms: number, promise: Promise<Result>): Promise<Result> {
    promise.catch(() => {});
    await this.clock.run(ms);
    return promise;
  }

  /** Appends a record for each value. */
  async append(name: string, values: readonly unknown[]): Promise<void> {
    await this.within(1, this.streams.stream(name).append(values.map((data) => ({ data }))));
  }

  /** Appends records, then has `group` dead-letter every record in the stream. */
  async addDeadLetters(
    name: string,
    group: string,
    values: readonly unknown[],
    error = new Error('no such address'),
  ): Promise<Group> {
    await this.append(name, values);
    const consumer = this.streams.stream(name).consume(group, () => Promise.reject(error), { maxAttempts: 1 });
    await this.within(2000, consumer.group.untilCaughtUp());
    await this.within(1000, consumer.close());
    return consumer.group;
  }
}
