import { Child } from './child.js';
import type { MeasuredCase } from './harness.js';

/** A contender in a process of its own. It has one trial in each round, which gives all its figures. */
export class Trials<Trial extends { readonly seconds: number }, Figures extends Readonly<Record<string, number>>> {
  readonly #child: Child<Trial, Figures>;
  readonly #rounds: Promise<Figures>[] = [];

  constructor(
    program: URL,
    readonly trial: Omit<Trial, 'seconds'>,
  ) {
    this.#child = new Child(program);
  }

  measuring(figure: keyof Figures): Pick<MeasuredCase, 'measure' | 'close'> {
    const ask = (seconds: number): Promise<Figures> => this.#child.ask({ ...this.trial, seconds } as Trial);
    let round = 0;
    return {
      measure: async (seconds) => (await (this.#rounds[round++] ??= ask(seconds)))[figure]!,
      close: () => this.#child.close(),
    };
  }
}
