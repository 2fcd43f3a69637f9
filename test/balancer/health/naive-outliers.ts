import type { EjectionReason, OutlierDetectorOptions } from 'quorate/health';

/** The options of {@link NaiveOutliers}, flattened to plain numbers. */
export type NaiveOptions = Required<
  Pick<OutlierDetectorOptions, 'intervalMs' | 'baseEjectionMs' | 'maxEjectionMs' | 'maxEjected'>
> & { readonly consecutiveFailures: number; readonly threshold: number } & {
  readonly minNodes: number;
  readonly minRequests: number;
};

interface NaiveNode {
  readonly name: string;
  /** The counted results of the current interval. `true` is a failure. */
  results: boolean[];
  inARow: number;
  multiplier: number;
  /** The multiplier of the last ejection, until a request succeeds. */
  unrecovered: number;
  ejectedUntil: number | null;
  /** The number of times that the node was ejected. */
  ejections: number;
  /** Whether the node was ejected at any point in the current interval. */
  wasEjected: boolean;
}

/** A simple reference model of outlier detection, which steps through time one millisecond at a time. */
export class NaiveOutliers {
  readonly nodes: NaiveNode[] = [];
  readonly told: string[] = [];
  readonly #options: NaiveOptions;
  #time = 0;

  constructor(options: NaiveOptions) {
    this.#options = options;
  }

  add(name: string): void {
    if (this.nodes.some((node) => node.name === name)) return;
    const counts = { results: [], inARow: 0, multiplier: 0, unrecovered: 0 };
    this.nodes.push({ name, ...counts, ejectedUntil: null, ejections: 0, wasEjected: false });
  }

  remove(name: string): void {
    const at = this.nodes.findIndex((node) => node.name === name);
    if (at >= 0) this.nodes.splice(at, 1);
  }

  begin(name: string): (failed: boolean) => void {
    const node = this.nodes.find((node) => node.name === name);
    const ejections = node?.ejections;
    return (failed) => {
      if (node === undefined || !this.nodes.includes(node)) return;
      if (node.ejections !== ejections || node.ejectedUntil !== null) return;
      node.results.push(failed);
      if (!failed) node.unrecovered = 0;
      node.inARow = failed ? node.inARow + 1 : 0;
      if (node.inARow < this.#options.consecutiveFailures) return;
      node.inARow = 0;
      this.#eject(node, 'consecutive-failures');
    };
  }

  /** Advances time in steps of one millisecond. */
  pass(ms: number): void {
    for (let i = 0; i < ms; i++) {
      this.#time++;
      for (const node of this.nodes)
        if (node.ejectedUntil === this.#time) {
          node.ejectedUntil = null;
          this.told.push(`${node.name} returns`);
        }
      if (this.#time % this.#options.intervalMs === 0) this.#endInterval();
    }
  }

  #endInterval(): void {
    const { minNodes, minRequests, threshold } = this.#options;
    const judged = this.nodes.filter((node) => node.ejectedUntil === null && node.results.length >= minRequests);
    if (judged.length >= minNodes) {
      const rate = ({ results }: NaiveNode): number => results.filter((failed) => !failed).length / results.length;
      const rates = new Map(judged.map((node) => [node, rate(node)]));
      for (const [node, rate] of rates) if (1 - rate > threshold + 1e-9) this.#eject(node, 'failure-percentage');
    }
    for (const node of this.nodes) {
      node.results = [];
      if (!node.wasEjected && node.ejectedUntil === null) node.multiplier = Math.max(0, node.multiplier - 1);
      node.wasEjected = node.ejectedUntil !== null;
    }
  }

  #eject(node: NaiveNode, reason: EjectionReason): void {
    const { baseEjectionMs, maxEjectionMs, maxEjected } = this.#options;
    const ejected = this.nodes.filter(({ ejectedUntil }) => ejectedUntil !== null).length;
    if (node.ejectedUntil !== null || ejected / this.nodes.length >= maxEjected) return;
    if (ejected === this.nodes.length - 1) return;
    const longest = Math.max(baseEjectionMs, maxEjectionMs);
    node.multiplier = Math.min(Math.max(node.multiplier, node.unrecovered) + 1, Math.ceil(longest / baseEjectionMs));
    node.unrecovered = node.multiplier;
    const forMs = Math.min(node.multiplier * baseEjectionMs, longest);
    node.ejectedUntil = this.#time + forMs;
    node.ejections++;
    node.wasEjected = true;
    node.results = [];
    node.inARow = 0;
    this.told.push(`${node.name} ${reason} ${forMs}`);
  }
}
