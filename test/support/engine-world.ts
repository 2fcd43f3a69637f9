import { onTestFinished } from 'vitest';
import { sleepInBackground } from '../../src/core/waiting/index.ts';
import type { QuorateError } from '../../src/entries/core.ts';
import { VirtualClock } from '../../src/entries/testing.ts';
import { drive } from '../services/jobs/drive.ts';

/** Proxies `base` with the members in `changes` overridden. Later edits to `changes` take effect too. */
export function overlay<Base extends object>(base: Base, changes: Partial<Base>): Base {
  return new Proxy(base, {
    get(_, name) {
      const member: unknown = changes[name as keyof Base] ?? base[name as keyof Base];
      return typeof member === 'function' ? (member.bind(base) as unknown) : member;
    },
  });
}

/** One engine on a virtual clock, shared by simulated processes. `Failed` is the second argument of `onError`. */
export abstract class EngineWorld<Engine extends { close(): Promise<void> }, Failed> {
  readonly clock = new VirtualClock(0, 1.8e12);
  abstract readonly engine: Engine;
  /** The errors that all processes have passed to `onError`. */
  readonly reports: (Partial<Failed> & { code?: string; message: string })[] = [];
  /** The default step of {@link end}. */
  protected abstract readonly stepMs: number;

  /** Opens a process that is closed when the test ends. `changes` replaces engine members, and may be mutated later. */
  protected openProcess<Process extends { close(): Promise<void> }>(
    changes: Partial<Engine>,
    open: (
      engine: Engine,
      options: { clock: VirtualClock; onError: (error: unknown, failed?: Failed) => void },
    ) => Process,
  ): Process {
    const onError = (error: unknown, failed?: Failed): void => {
      const { code, message } = Object(error) as QuorateError;
      this.reports.push({ code, message, ...(failed as Partial<Failed>) });
    };
    const shared = overlay(this.engine, { close: async () => {} } as Partial<Engine>);
    const opened = open(overlay(shared, changes), { clock: this.clock, onError });
    onTestFinished(() => this.end(opened.close(), 5000));
    return opened;
  }

  sleep(ms: number, signal?: AbortSignal): Promise<void> {
    return sleepInBackground(this.clock, ms, signal);
  }

  /** Advances the clock until `work` settles. */
  end<Value>(work: Promise<Value>, stepMs = this.stepMs): Promise<Value> {
    return drive(this.clock, work, stepMs);
  }
}
