import { memoryStore } from '../../../src/entries/coordination.ts';
import { Streams, type FailedRecord, type StreamEngine, type StreamsOptions } from '../../../src/entries/stream.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { EngineWorld } from '../../support/engine-world.ts';

export const dataIn = async <Data>(records: AsyncIterable<{ data: Data }>): Promise<Data[]> =>
  (await Array.fromAsync(records)).map(({ data }) => data);

/** An in-memory stream engine on a virtual clock, shared by simulated processes. */
export class World extends EngineWorld<StreamEngine, FailedRecord> {
  readonly store = memoryStore({ clock: this.clock });
  readonly engine = new MemoryStreamEngine(this.clock, this.store);
  protected readonly stepMs = 20;

  /** Opens a simulated process, optionally overriding members of its engine. */
  open(changes: Partial<StreamEngine> = {}, options: StreamsOptions = {}): Streams {
    return this.openProcess(changes, (engine, common) => new Streams(engine, { ...common, ...options }));
  }

  /** Advances virtual time by `ms`. */
  run(ms = 0): Promise<void> {
    return this.end(this.sleep(ms), Math.max(1, ms / 100));
  }
}
