/** Something to pass on. @group Machine */
export interface GossipItem<Value> {
  /** Of all that have one key only the last is passed on. */
  readonly key: string;
  readonly value: Value;
  /** What it takes in a message. */
  readonly bytes: number;
  /** How often it was sent. */
  readonly sent: number;
}

/** An item in its queue; of one that was replaced nothing is sent. */
interface Entry<Value> {
  readonly key: string;
  readonly value: Value;
  readonly bytes: number;
  sent: number;
  isOver: boolean;
}

/** A list is cut when so many of its first places are empty, and half of it. */
const LEAST_CUT = 64;

/**
 * What is to be passed on, each thing a few times: what was sent least often goes first. Newer news of a member takes the place of
 * older. Constant time for each item that is added or sent.
 */
export class GossipQueue<Value> {
  /** By how often they were sent. */
  readonly #levels: Level<Value>[] = [];
  readonly #entries = new Map<string, Entry<Value>>();

  constructor(items: readonly GossipItem<Value>[] = []) {
    for (const item of items) this.#enter({ ...item, isOver: false });
  }

  get size(): number {
    return this.#entries.size;
  }

  add(key: string, value: Value, bytes: number): void {
    const replaced = this.#entries.get(key);
    if (replaced !== undefined) replaced.isOver = true;
    this.#enter({ key, value, bytes, sent: 0, isOver: false });
  }

  delete(key: string): void {
    const entry = this.#entries.get(key);
    if (entry === undefined) return;
    entry.isOver = true;
    this.#entries.delete(key);
  }

  /** Forgets all others. */
  retain(isKept: (value: Value, sent: number) => boolean): void {
    for (const { key, value, sent } of this.#entries.values()) if (!isKept(value, sent)) this.delete(key);
  }

  /** Forgets what was sent most often, the oldest first. */
  shed(): void {
    for (let sent = this.#levels.length - 1; sent >= 0; sent--) {
      const first = this.#levels[sent]!.first;
      if (first !== undefined) return this.delete(first.key);
    }
  }

  /**
   * Adds what fits into that many bytes to a list, and returns how many are left. Items are forgotten when they were sent as often as
   * the limit says.
   */
  take(into: Value[], bytes: number, limit: number): number {
    const taken: Entry<Value>[] = [];
    let left = bytes;
    for (const level of this.#levels) {
      // One that does not fit waits for the next message, with all behind it.
      for (let entry = level.first; entry !== undefined && entry.bytes <= left; entry = level.first) {
        left -= entry.bytes;
        level.shift();
        taken.push(entry);
      }
    }
    for (const entry of taken) {
      into.push(entry.value);
      entry.sent++;
      if (entry.sent < limit) this.#put(entry);
      else this.#entries.delete(entry.key);
    }
    return left;
  }

  /** All, those that were sent least often first. */
  state(): GossipItem<Value>[] {
    const entries = this.#levels.flatMap((level) => level.all());
    return entries.map(({ key, value, bytes, sent }) => ({ key, value, bytes, sent }));
  }

  #enter(entry: Entry<Value>): void {
    this.#entries.set(entry.key, entry);
    this.#put(entry);
  }

  #put(entry: Entry<Value>): void {
    while (this.#levels.length <= entry.sent) this.#levels.push(new Level());
    this.#levels[entry.sent]!.push(entry);
  }
}

/** Entries that were sent equally often, in order. */
class Level<Value> {
  #entries: Entry<Value>[] = [];
  /** The place of the first one. */
  #start = 0;

  get first(): Entry<Value> | undefined {
    while (this.#entries[this.#start]?.isOver === true) this.shift();
    return this.#entries[this.#start];
  }

  push(entry: Entry<Value>): void {
    this.#entries.push(entry);
  }

  shift(): void {
    if (++this.#start < LEAST_CUT || 2 * this.#start < this.#entries.length) return;
    this.#entries = this.#entries.slice(this.#start);
    this.#start = 0;
  }

  all(): Entry<Value>[] {
    return this.#entries.slice(this.#start).filter(({ isOver }) => !isOver);
  }
}
