import { QuorateError } from '../../base/core/errors.js';
import type { Report } from '../../base/core/report.js';

/** Reports a server whose revisions go back, as after a restore. Give it only answers that cannot be stale. */
export class Revisions {
  readonly #server: string;
  readonly #report: Report;
  #highest = 0n;

  constructor(server: string, report: Report) {
    this.#server = server;
    this.#report = report;
  }

  /** Call it before a request, since answers overtake each other. The result takes and returns the answer's revision. */
  expect(): (revision: bigint) => bigint {
    const seen = this.#highest;
    return (revision) => {
      const wentBack = revision < seen && seen <= this.#highest; // unless another answer has shown it meanwhile
      if (wentBack) {
        const lost = `${this.#server} went back from revision ${seen} to ${revision}, so tokens and ids may repeat`;
        this.#report(new QuorateError('went-back', `${lost}; create a new Fence, and check for duplicate ids`));
      }
      if (wentBack || revision > this.#highest) this.#highest = revision;
      return revision;
    };
  }
}
