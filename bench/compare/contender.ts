import { Child } from '../child.ts';
import type { MeasuredCase, Sample } from '../harness.ts';
import { CURRENT_BUILD, otherBuilds } from './builds.ts';
import type { Question } from './subject.ts';

/** Many short rounds cancel out drift in machine speed better than a few long rounds. */
export const SHORT_ROUNDS = { seconds: 0.3, rounds: 12 };

/**
 * Every round allocates the same amount. On a small heap, a full collection can therefore hit the same case in each
 * round, and look like a cost of that case. A contender's child processes inherit the flag.
 */
const ROOMY_HEAP = '--initial-old-space-size=256';

/** The work of one case. Every contender gets the same number of operations. */
export interface Workload<Load extends string> {
  readonly load: Load;
  /** The operations per round, multiplied by `--seconds`. */
  readonly perSecond: number;
  /**
   * How many rounds' worth of extra warm-up follow the first round. V8 optimizes after thousands of
   * calls. @defaultValue 0
   */
  readonly priming?: number;
  /** `ms` reports the median latency. @defaultValue `'ops/s'` */
  readonly unit?: 'ops/s' | 'ms';
}

/** One side of a comparison: a process with its own servers, whose program calls `serve`. It starts on first use. */
export class Contender<Setup extends string> {
  readonly setup: Setup;
  readonly peer: string | undefined;
  readonly #child: Child<Question, Sample>;

  /** @param peer - the contender's label; omit it for the current build */
  constructor(program: URL, setup: Setup, peer?: string, flags: readonly string[] = []) {
    this.setup = setup;
    this.peer = peer;
    this.#child = new Child(program, [ROOMY_HEAP, ...flags]);
  }

  caseOf(title: string, { load, perSecond, priming = 0, unit = 'ops/s' }: Workload<string>): MeasuredCase {
    const { setup, peer } = this;
    const measure = (seconds: number) => this.#child.ask({ setup, load, unit, count: Math.ceil(perSecond * seconds) });
    return {
      name: `${title}: ${load}`,
      stage: title,
      unit,
      ...(peer !== undefined && { peer }),
      measure,
      ...(priming > 0 && { prime: (seconds: number) => measure(priming * seconds) }),
      start: () => this.#child.ask({ setup }),
      restart: () => this.#stop(),
      close: () => this.#stop(),
    };
  }

  async #stop(): Promise<void> {
    if (this.#child.isRunning) await this.#child.ask('close');
    this.#child.close();
  }
}

/** A contender for the current build, and one for each build that it is compared with. */
export function builds<Setup extends string>(program: URL, setup: Setup): Contender<Setup>[] {
  return [CURRENT_BUILD, ...otherBuilds()].map(({ peer, flags }) => new Contender(program, setup, peer, flags));
}

/** Returns one case for each combination of workload and contender. */
export function compare(
  title: string,
  workloads: readonly Workload<string>[],
  contenders: readonly Contender<string>[],
): MeasuredCase[] {
  return workloads.flatMap((workload) => contenders.map((contender) => contender.caseOf(title, workload)));
}
