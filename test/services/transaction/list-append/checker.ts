/** What a transaction did with a list: it appended a value that no other one appends, or it read all of it. */
export type ListOperation =
  | { readonly list: string; readonly append: number }
  | { readonly list: string; readonly read: readonly number[] };

/** A transaction that has ended. */
export interface ListTransaction {
  readonly isCommitted: boolean;
  /** In their order. Reads of transactions that were aborted count for nothing. */
  readonly operations: readonly ListOperation[];
}

/**
 * What isolation can exclude, by the names of Adya. G0: two transactions overwrite each other. G1a: a read has what was aborted. G1b: it has
 * a half of what another one appended to a list. G1c: two transactions see each other. G-single: one misses a part of what it sees of another one.
 * G2: each misses what the other one did. `lost`: a value is gone, though its transaction committed. `repeated`: a value is there twice.
 * `reordered`: two reads have the same values in different orders.
 */
export type Anomaly = 'G0' | 'G1a' | 'G1b' | 'G1c' | 'G-single' | 'G2' | 'lost' | 'repeated' | 'reordered';

/** `ww`: the second one appended after the first. `wr`: it read what the first appended. `rw`: it appended what the first had not read yet. */
type Dependency = 'ww' | 'wr' | 'rw';

interface Edge {
  readonly from: ListTransaction;
  readonly to: ListTransaction;
  readonly type: Dependency;
}

/**
 * Finds what went wrong among transactions on lists. The order of appends is that of the longest read, so let a transaction read all lists at
 * the end.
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

/** Whether dependencies of these types lead from a transaction to another one. */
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

/** What happened to one list. */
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

  /** How transactions depend on each other by this list. */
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
