import { ChildProgram } from '../helpers/child-program.ts';
import type { Event, ReportedSpan, Start } from './protocol.ts';

/** One service instance in a child process, which keeps its address across restarts. */
export class ServiceProcess {
  readonly #start: Start;
  readonly #program: ChildProgram;

  constructor(start: Start, onSpan: (span: ReportedSpan) => void) {
    this.#start = start;
    this.#program = new ChildProgram(new URL('./service.ts', import.meta.url), (message) => {
      const event = message as Event;
      if (event !== 'ready') onSpan(event.span); // a span can arrive before `ready`
    });
  }

  async start(): Promise<void> {
    await this.#program.start(this.#start);
  }

  stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    return this.#program.stop(signal);
  }
}
