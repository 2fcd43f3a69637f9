import { LeastOutstanding, PeakEwma, RoundRobin, type Balancer } from 'quorate/balancer';
import { seededRandom } from 'quorate/core';
import { VirtualClock } from 'quorate/testing';
import { Service } from './service.ts';

/** The servers of each service. */
export const SERVERS: readonly string[] = ['a', 'b', 'c', 'd', 'e'];

/** A balancing strategy, with a description for the page. */
export interface Strategy {
  readonly name: string;
  readonly rule: string;
  readonly create: (random: () => number, now: () => number) => Balancer;
}

export const strategies: readonly Strategy[] = [
  {
    name: 'Round robin',
    rule: 'One after the other. The slow server gets as many requests as the others, and they pile up.',
    create: () => new RoundRobin(SERVERS),
  },
  {
    name: 'Least outstanding',
    rule: 'The one with the fewest open requests. The slow server gets a new one only when all others are as busy.',
    create: (random) => new LeastOutstanding(SERVERS, { random }),
  },
  {
    name: 'Peak EWMA',
    rule: 'Of two, the one with the lower latency times load. One slow answer is enough to leave a server alone for a while.',
    create: (random, now) => new PeakEwma(SERVERS, { random, now }),
  },
];

/** Sends the same requests to a service for each strategy. */
export class Traffic {
  readonly services: readonly Service[];
  slow: string | null = 'b';
  /** Requests per second. */
  rate = 120;
  readonly #clock = new VirtualClock();
  readonly #random: () => number;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    const now = (): number => this.#clock.now();
    this.services = strategies.map(
      ({ create }) => new Service(SERVERS, create(seededRandom(seed, 1), now), this.#clock),
    );
    this.#sendNext();
  }

  /** Advances simulated time. */
  run(ms: number): void {
    this.#clock.advance(ms);
  }

  /** Requests arrive as a Poisson process, as they do from many independent clients. */
  #sendNext(): void {
    this.#clock.after((-Math.log(1 - this.#random()) * 1000) / this.rate, () => {
      const size = 0.5 + this.#random();
      for (const service of this.services) service.send(size, this.slow);
      this.#sendNext();
    });
  }
}
