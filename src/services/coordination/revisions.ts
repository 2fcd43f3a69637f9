import { QuorateError } from '../../base/core/errors.js';
import type { Report } from '../../base/core/report.js';

const NUMBERS_REPEAT = 'tokens and ids may repeat; create a new Fence, and check for duplicate ids';

/** The effect on a store whose revisions follow the clock, so that its tokens still grow. */
export const WRITES_LOST = 'writes are lost; check for duplicate ids, and for work done by two owners of a lock';

/** Reports a server whose revisions go back, as after a restore. Give it only answers that cannot be stale. */
export class Revisions {
  readonly #server: string;
  readonly #report: Report;
  readonly #effect: string;
  #highest = 0n;

  constructor(server: string, report: Report, effect = NUMBERS_REPEAT) {
    this.#effect = effect;
    this.#server = server;
    this.#report = report;
  }

  /** Call it before a request, since answers overtake each other. The result takes and returns the answer's revision. */
  expect(): (revision: bigint) => bigint {
    const seen = this.#highest;
    return (revision) => {
      const wentBack = revision < seen && seen <= this.#highest; // unless another answer has shown it meanwhile
      if (wentBack) {
        const lost = `${this.#server} went back from revision ${seen} to ${revision}`;
        this.#report(new QuorateError('went-back', `${lost}, so ${this.#effect}`));
      }
      if (wentBack || revision > this.#highest) this.#highest = revision;
      return revision;
    };
  }
}
