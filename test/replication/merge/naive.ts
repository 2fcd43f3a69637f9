import type { Key } from '../../../src/entries/core.ts';

/**
 * An operation in the reference model: the value written at a path, and the operations that its author had seen there.
 */
export interface Operation {
  readonly id: number;
  readonly path: string;
  /** `null` for a removal. */
  readonly value: unknown;
  /** The ids of the operations that this one replaces or removes. */
  readonly covers: ReadonlySet<number>;
  /** Earlier operations that this operation's delta also carries. */
  readonly includes: readonly Operation[];
}

let lastId = 0;

/** A reference model of a CRDT state. It keeps every operation, and recomputes values from them on each read. */
export class NaiveReplica {
  readonly known = new Map<number, Operation>();

  /** Writes, or removes with `null`. */
  change(path: string, value: unknown): Operation {
    return this.#record(
      path,
      value,
      this.#at(path).map(({ id }) => id),
      [],
    );
  }

  /** Adds to a counter. The operation replaces nothing, and includes this replica's earlier additions. */
  add(path: string, amount: number, earlier: readonly Operation[]): Operation {
    return this.#record(path, amount, [], earlier);
  }

  #record(path: string, value: unknown, covers: readonly number[], includes: readonly Operation[]): Operation {
    const operation = { id: ++lastId, path, value, covers: new Set(covers), includes };
    this.receive(operation);
    return operation;
  }

  receive(operation: Operation): void {
    for (const each of [...operation.includes, operation]) this.known.set(each.id, each);
  }

  #at(path: string): Operation[] {
    return Array.from(this.known.values()).filter((operation) => operation.path === path);
  }

  /** The values at a path that no known change replaced or removed. */
  values(path: string): unknown[] {
    const all = this.#at(path);
    const covered = new Set(all.flatMap(({ covers }) => Array.from(covers)));
    return all.filter(({ id, value }) => value !== null && !covered.has(id)).map(({ value }) => value);
  }

  sum(path: string): number {
    return this.values(path).reduce<number>((sum, amount) => sum + (amount as number), 0);
  }
}

/** Keys in an order that all replicas share. */
export function sorted<K extends Key>(keys: Iterable<K>): K[] {
  return Array.from(keys).sort((a, b) => (a < b ? -1 : 1));
}
