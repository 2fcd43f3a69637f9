import type { ClusterId } from './cluster-id.js';
import type { MemberProblem } from './problems.js';

/** The used and the total bytes of a volume. */
export interface DiskUsage {
  readonly used: number;
  readonly limit: number;
}

/** What the parts of this package share about a node, beside its public interface. */
interface NodeInternals {
  /** A custom log has none. */
  clusterId?: ClusterId;
  /** Finds further problems for the node's status, which pages and metrics read. */
  findProblems?: () => readonly MemberProblem[];
  /** Set if the node has a directory. Returns `null` if the file system gives no figures. */
  measureDisk?: () => DiskUsage | null;
  /** Set if the node keeps streams. While space is low, a snapshot keeps no log entries for lagging members. */
  diskGuard?: { reserveOf(disk: DiskUsage): number; isLow(): boolean };
  readonly failureListeners: (() => void)[];
}

/** The key of that field. A copy or a proxy of the node has it too. */
export const INTERNALS = /* @__PURE__ */ Symbol('internals');

/** Adds the field on first use. */
export function internalsOf(node: object): NodeInternals {
  const internals = (node as { readonly [INTERNALS]?: NodeInternals })[INTERNALS] ?? { failureListeners: [] };
  Reflect.set(node, INTERNALS, internals); // does not throw for a frozen custom node
  return internals;
}
