/** An operation on a list: appending a unique value, or reading the whole list. */
export type ListOperation =
  | { readonly list: string; readonly append: number }
  | { readonly list: string; readonly read: readonly number[] };

/** A transaction that has ended. */
export interface ListTransaction {
  readonly isCommitted: boolean;
  /** The operations in order. Reads of aborted transactions are ignored. */
  readonly operations: readonly ListOperation[];
}

/**
 * Isolation anomalies, using Adya's names. G0: write cycle. G1a: aborted read. G1b: intermediate read. G1c: circular
 * information flow. G-single: read skew. G2: anti-dependency cycle (write skew). `lost`: a committed value is missing.
 * `repeated`: a value appears twice. `reordered`: two reads have the same values in different orders.
 */
export type Anomaly = 'G0' | 'G1a' | 'G1b' | 'G1c' | 'G-single' | 'G2' | 'lost' | 'repeated' | 'reordered';

/**
 * How transaction B depends on A. `ww`: B appended after A. `wr`: B read a value that A appended. `rw`: B appended a
 * value that A's read did not see.
 */
type Dependency = 'ww' | 'wr' | 'rw';

interface Edge {
  readonly from: ListTransaction;
  readonly to: ListTransaction;
  readonly type: Dependency;
}

/**
 * Finds the anomalies in a list-append history. The order of appends is taken from the longest read, so the history
 * should end with a read of all lists.
 */
export function findAnomalies(history: readonly ListTransaction[]): ReadonlySet<Anomaly> {
  const found = new Set<Anomaly>();
  const committed = history.filter(({ isCommitted }) => isCommitted);
  const edges = [...new Set(history.flatMap(({ operations }) => operations.map(({ list }) => list)))].flatMap((list) =>
    new ListHistory(list, history, committed, found).edges(),
  );
  for (const edge of edges) {
    const closes = (...types: readonly Dependency[]): boolean => reaches(edges, edge.to, edge.from, types);
    if (edge.type === 'ww' && closes('ww')) found.add('G0');
    if (edge.type === 'wr' && closes('ww', 'wr')) found.add('G1c');
    if (edge.type !== 'rw') continue;
    if (closes('ww', 'wr')) found.add('G-single');
    else if (closes('ww', 'wr', 'rw')) found.add('G2');
  }
  return found;
}

/** Whether a path of dependencies of these types leads from `from` to `to`. */
function reaches(
  edges: readonly Edge[],
  from: ListTransaction,
  to: ListTransaction,
  types: readonly Dependency[],
): boolean {
  const seen = new Set([from]);
  for (const transaction of seen) {
    if (transaction === to) return true;
    for (const edge of edges) if (edge.from === transaction && types.includes(edge.type)) seen.add(edge.to);
  }
  return false;
}

/** The reads and appends of one list. */
class ListHistory {
  readonly #reads: { readonly by: ListTransaction; readonly values: readonly number[] }[] = [];
  readonly #writers = new Map<number, ListTransaction>();
  /** The last value that each transaction appended. */
  readonly #last = new Map<ListTransaction, number>();
  readonly #found: Set<Anomaly>;

  constructor(
    list: string,
    history: readonly ListTransaction[],
    committed: readonly ListTransaction[],
    found: Set<Anomaly>,
  ) {
    this.#found = found;
    for (const transaction of history) {
      for (const operation of transaction.operations) {
        if (operation.list !== list || !('append' in operation)) continue;
        this.#writers.set(operation.append, transaction);
        this.#last.set(transaction, operation.append);
      }
    }
    for (const by of committed) {
      for (const operation of by.operations)
        if (operation.list === list && 'read' in operation) this.#addRead(by, operation.read);
    }
  }

  #addRead(by: ListTransaction, read: readonly number[]): void {
    const values = read.filter((value) => this.#writers.get(value)!.isCommitted);
    if (values.length < read.length) this.#found.add('G1a');
    if (new Set(read).size < read.length) this.#found.add('repeated');
    const last = values.at(-1);
    const writer = this.#writers.get(last!);
    if (writer !== undefined && writer !== by && this.#last.get(writer) !== last) this.#found.add('G1b');
    this.#reads.push({ by, values });
  }

  /** Returns the dependencies between transactions that this list implies. */
  edges(): readonly Edge[] {
    const order = this.#reads.reduce<readonly number[]>(
      (longest, { values }) => (values.length > longest.length ? values : longest),
      [],
    );
    const writers = order.map((value) => this.#writers.get(value)!);
    for (const [value, { isCommitted }] of this.#writers)
      if (isCommitted && !order.includes(value)) this.#found.add('lost');
    const edges: Edge[] = writers.slice(1).map((to, at) => ({ from: writers[at]!, to, type: 'ww' }));
    for (const { by, values } of this.#reads) {
      if (values.some((value, at) => value !== order[at])) this.#found.add('reordered');
      const [seen, missed] = [writers[values.length - 1], writers[values.length]];
      if (seen !== undefined) edges.push({ from: seen, to: by, type: 'wr' });
      if (missed !== undefined) edges.push({ from: by, to: missed, type: 'rw' });
    }
    return edges.filter(({ from, to }) => from !== to);
  }
}
