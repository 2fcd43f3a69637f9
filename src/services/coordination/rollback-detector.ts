import { QuorateError } from '../../core/errors.ts';
import type { Report } from '../../core/report.ts';

const DEFAULT_CONSEQUENCES = 'tokens and ids may repeat; create a new Fence, and check for duplicate ids';

/**
 * The consequences to name in a rollback error if the store derives its revisions from the clock. Such a store loses
 * writes, but does not repeat fencing tokens.
 */
export const WRITES_LOST = 'writes are lost; check for duplicate ids, and for work done by two owners of a lock';

/** Reports when a server's revision decreases, as after a restore. Use it only with responses that cannot be stale. */
export class RollbackDetector {
  readonly #server: string;
  readonly #report: Report;
  readonly #consequences: string;
  #highestRevision = 0n;

  constructor(server: string, report: Report, consequences = DEFAULT_CONSEQUENCES) {
    this.#consequences = consequences;
    this.#server = server;
    this.#report = report;
  }

  /**
   * Returns a function that checks a response's revision and returns it. Call this before sending the request, since
   * responses can arrive out of order.
   */
  beginCheck(): (revision: bigint) => bigint {
    const highestAtSend = this.#highestRevision;
    return (revision) => {
      // The second condition skips a rollback that another response has already reported.
      const rolledBack = revision < highestAtSend && highestAtSend <= this.#highestRevision;
      if (rolledBack) {
        const lost = `${this.#server} was rolled back from revision ${highestAtSend} to ${revision}`;
        this.#report(new QuorateError('went-back', `${lost}, so ${this.#consequences}`));
      }
      if (rolledBack || revision > this.#highestRevision) this.#highestRevision = revision;
      return revision;
    };
  }
}
