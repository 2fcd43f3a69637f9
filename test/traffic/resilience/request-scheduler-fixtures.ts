import { RequestScheduler, type RequestSchedulerOptions } from 'quorate/resilience';
import { VirtualClock } from 'quorate/testing';

/** Submits requests to a scheduler on virtual time, and records which were served and which were refused. */
export class Load {
  readonly clock = new VirtualClock();
  readonly scheduler: RequestScheduler;
  readonly served: string[] = [];
  readonly refused: { name: string; error: unknown; at: number }[] = [];

  constructor(options: Partial<RequestSchedulerOptions> = {}) {
    this.scheduler = new RequestScheduler({ maxConcurrent: 1, clock: this.clock, ...options });
  }

  request(name: string, priority: number, serviceMs: number, timeoutMs = 60_000): void {
    const service = (): Promise<void> => {
      this.served.push(name);
      return new Promise((resolve) => void this.clock.after(serviceMs, resolve));
    };
    this.scheduler
      .run(service, { priority, timeoutMs })
      .catch((error: unknown) => this.refused.push({ name, error, at: this.clock.now() }));
  }
}
