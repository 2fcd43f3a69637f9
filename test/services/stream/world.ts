import { onTestFinished } from 'vitest';
import { sleepInBackground } from '../../../src/core/waiting/index.ts';
import { memoryStore } from '../../../src/entries/coordination.ts';
import type { QuorateError } from '../../../src/entries/core.ts';
import { Streams, type FailedRecord, type StreamEngine, type StreamsOptions } from '../../../src/entries/stream.ts';
import { VirtualClock } from '../../../src/entries/testing.ts';
import { MemoryStreamEngine } from '../../../src/services/stream/memory.ts';
import { drive } from '../jobs/drive.ts';

/** Proxies `base` with the members in `changes` overridden. Later edits to `changes` take effect too. */
export function overlay<Base extends object>(base: Base, changes: Partial<Base>): Base {
  return new Proxy(base, {
    get(_, name) {
      const member: unknown = changes[name as keyof Base] ?? base[name as keyof Base];
      return typeof member === 'function' ? (member.bind(base) as unknown) : member;
    },
  });
}

export const dataIn = async <Data>(records: AsyncIterable<{ data: Data }>): Promise<Data[]> =>
  (await Array.fromAsync(records)).map(({ data }) => data);

/** An in-memory stream engine on a virtual clock, shared by simulated processes. */
export class World {
  readonly clock = new VirtualClock(0, 1.8e12);
  readonly store = memoryStore({ clock: this.clock });
  readonly engine = new MemoryStreamEngine(this.clock, this.store);
  /** The errors that all processes have passed to `onError`. */
  readonly reports: (Partial<FailedRecord> & { code?: string; message: string })[] = [];

  /** Opens a simulated process, optionally overriding members of its engine. */
  open(changes: Partial<StreamEngine> = {}, options: StreamsOptions = {}): Streams {
    const onError = (error: unknown, record?: FailedRecord) => {
      const { code, message } = Object(error) as QuorateError;
      this.reports.push({ code, message, ...record });
    };
    const engine = overlay(overlay<StreamEngine>(this.engine, { close: async () => {} }), changes);
    const streams = new Streams(engine, { clock: this.clock, onError, ...options });
    onTestFinished(() => this.end(streams.close(), 5000));
    return streams;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return sleepInBackground(this.clock, ms, signal);
  }

  /** Advances virtual time by `ms`. */
  run(ms = 0): Promise<void> {
    return this.end(this.sleep(ms), Math.max(1, ms / 100));
  }

  /** Advances virtual time until `work` settles. */
  end<Value>(work: Promise<Value>, stepMs = 20): Promise<Value> {
    return drive(this.clock, work, stepMs);
  }
}
