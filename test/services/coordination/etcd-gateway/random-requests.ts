import { base64, type GatewayCall } from './requests.ts';

const KEYS = ['a', 'b', 'b/1', 'c', 'é'];

/** Lease ids that must be granted first. They sort differently as strings than as numbers. */
export const LEASES = ['9', '10', '-5', '9007199254740993'];

/** Generates random, mostly valid requests over a few keys. */
export class RandomRequests {
  readonly #random: () => number;
  /** The store's latest revision. */
  revision = 1;

  constructor(random: () => number) {
    this.#random = random;
  }

  next(): GatewayCall {
    return this.#pick<() => GatewayCall>([
      () => ['kv/put', this.#put()],
      () => ['kv/range', this.#read(6)],
      () => (this.#chance(0.3) ? ['kv/deleterange', this.#delete()] : ['kv/put', this.#put()]),
      () =>
        this.#chance(0.1) ? ['kv/compaction', { revision: Math.max(this.#recent(5), 3) }] : ['kv/txn', this.#txn(0)],
      () => ['kv/txn', this.#txn(2)],
      () => ['kv/txn', this.#txn(1)],
    ])();
  }

  #pick<Value>(values: readonly Value[]): Value {
    return values[Math.floor(this.#random() * values.length)]!;
  }

  #chance(share: number): boolean {
    return this.#random() < share;
  }

  #recent(within: number): number {
    return Math.max(this.revision - Math.floor(this.#random() * within), 1);
  }

  #some<Value>(most: number, make: () => Value): Value[] {
    return Array.from({ length: Math.floor(this.#random() * (most + 1)) }, make);
  }

  #range(ends = [...KEYS, '\0']): object {
    return { key: base64(this.#pick(KEYS)), ...(this.#chance(0.4) && { range_end: base64(this.#pick(ends)) }) };
  }

  #put(): object {
    const value = this.#chance(0.05) ? { ignore_value: true } : { value: base64(this.#pick(['', '1', '2'])) };
    const lease = this.#chance(0.05) ? { ignore_lease: true } : { lease: this.#pick(['0', ...LEASES]) };
    return { key: base64(this.#pick(KEYS)), ...value, ...lease, prev_kv: this.#chance(0.5) };
  }

  /** Never uses an open-ended range, because etcd does not detect when such a range overlaps a put. */
  #delete(): object {
    return { ...this.#range(KEYS), prev_kv: this.#chance(0.5) };
  }

  #read(within: number): object {
    const sorted = { sort_target: this.#pick([0, 1, 2, 3, 4]), sort_order: this.#pick([1, 2]) };
    const bound = this.#pick(['min_mod', 'max_mod', 'min_create', 'max_create']);
    return {
      ...this.#range(),
      ...(this.#chance(0.4) && { revision: this.#recent(within) }),
      ...(this.#chance(0.3) && { limit: this.#pick([1, 2]) }),
      ...(this.#chance(0.3) && sorted),
      ...(this.#chance(0.2) && { [`${bound}_revision`]: this.#recent(10) }),
      ...(this.#chance(0.2) && { [this.#pick(['keys_only', 'count_only'])]: true }),
    };
  }

  #comparison(): object {
    const target = this.#pick([
      { target: 'VERSION', version: this.#pick([0, 1, 2]) },
      { target: 'CREATE', create_revision: this.#pick([0, this.#recent(10)]) },
      { target: 'MOD', mod_revision: this.#recent(5) },
      { target: 'VALUE', value: base64(this.#pick(['', '1', '2'])) },
      { target: 'LEASE', lease: this.#pick(['0', ...LEASES]) },
    ]);
    return { ...this.#range(), ...target, result: this.#pick(['EQUAL', 'GREATER', 'LESS', 'NOT_EQUAL']) };
  }

  #txn(depth: number): object {
    const step = (): object => {
      if (depth > 0 && this.#chance(0.4)) return { request_txn: this.#txn(depth - 1) };
      if (this.#chance(0.15)) return { request_delete_range: this.#delete() };
      return this.#chance(0.5) ? { request_put: this.#put() } : { request_range: this.#read(2) };
    };
    return {
      compare: this.#some(2, () => this.#comparison()),
      success: this.#some(3, step),
      failure: this.#some(3, step),
    };
  }
}
