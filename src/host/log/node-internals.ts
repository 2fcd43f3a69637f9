import { INTERNALS } from '../../core/copies.ts';
import type { ClusterId } from './cluster-id.ts';
import type { MemberProblem } from './problems.ts';

/** The used and the total bytes of a volume. */
export interface DiskUsage {
  readonly used: number;
  readonly limit: number;
}

/** Internal state that the modules of this package attach to a node, outside its public interface. */
interface NodeInternals {
  /** Absent for a custom log implementation. */
  clusterId?: ClusterId;
  /** Returns additional problems for the node's status, which status pages and metrics read. */
  findProblems?: () => readonly MemberProblem[];
  /**
   * Measures the volume of the node's data directory, if it has one. Returns `null` if the file system reports no
   * usage.
   */
  measureDisk?: () => DiskUsage | null;
  /**
   * The free-space monitor of a node that stores streams. While space is low, compaction keeps no extra log entries for
   * lagging members.
   */
  diskGuard?: { reserveOf(disk: DiskUsage): number; isLow(): boolean };
  /** Like `snapshot`, but waits for no member that catches up. Absent for a custom log implementation. */
  snapshotAtOnce?: () => Promise<number>;
  readonly failureListeners: (() => void)[];
}

/** Returns a node's internals, and creates them on first use. A copy or a proxy of the node has the same ones. */
export function internalsOf(node: object): NodeInternals {
  const internals = (node as { readonly [INTERNALS]?: NodeInternals })[INTERNALS] ?? { failureListeners: [] };
  Reflect.set(node, INTERNALS, internals); // does not throw for a frozen custom node
  return internals;
}

/** Takes a snapshot for a task that must not wait for other members, such as a shutdown. */
export function snapshotAtOnce(node: { snapshot(): Promise<number> }): Promise<number> {
  return internalsOf(node).snapshotAtOnce?.() ?? node.snapshot();
}
