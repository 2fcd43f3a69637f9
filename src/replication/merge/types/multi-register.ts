import { plainType, valueOf, type MergeType, type Site } from './type.js';

/** A value that keeps both writes when two replicas write at once, until one of them, or the user, decides. */
export class MergedMultiRegister<Value> {
  readonly #site: Site;

  /** @internal */
  constructor(site: Site) {
    this.#site = site;
  }

  /** Copies of all values that nothing has replaced: one, or several that were written at once; in the same order on all replicas. */
  get(): Value[] {
    const entries = [...this.#site.entries].sort((a, b) => (a.actor < b.actor ? -1 : 1));
    return entries.map((entry) => valueOf(entry) as Value).filter((value) => value !== undefined);
  }

  /** Replaces all values that this replica sees by plain data. @throws NotEncodableError */
  set(value: Value): void {
    this.#site.write(value);
  }

  /** Removes all values that this replica sees. */
  delete(): void {
    this.#site.clear();
  }
}

const type = /* @__PURE__ */ plainType((site) => new MergedMultiRegister<unknown>(site));

/** A {@link MergedMultiRegister} of plain data: for what must not be lost, and can be put together by the program or the user. */
export function multiRegister<Value>(): MergeType<MergedMultiRegister<Value>> {
  return type as MergeType<MergedMultiRegister<Value>>;
}
