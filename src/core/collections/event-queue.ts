/**
 * A priority queue of events by time; events of equal time come out in the order in which they were added, so that a
 * simulation is reproducible. A binary heap: O(log n) to add and to take, O(1) to add an event that is later than all
 * others.
 *
 * @group Inner
 */
export class EventQueue<T> {
  // The heap is stored in three parallel arrays, to avoid allocating an object per event. The sequence numbers record
  // the insertion order, which breaks ties.
  readonly #times: number[] = [];
  readonly #sequences: number[] = [];
  readonly #events: T[] = [];
  #nextSequence = 0;

  /** The number of queued events. */
  get size(): number {
    return this.#times.length;
  }

  /** The time of the earliest event; `Infinity` when there is none. */
  get nextAt(): number {
    return this.#times.length === 0 ? Infinity : this.#times[0]!;
  }

  /** The earliest event; `undefined` when there is none. */
  get next(): T | undefined {
    return this.#events[0];
  }

  /** Adds an event. O(log n). */
  add(at: number, event: T): void {
    const sequence = this.#nextSequence++;
    let index = this.#times.length;
    this.#put(index, at, sequence, event);
    while (index > 0) {
      const parent = (index - 1) >> 1;
      if (this.#times[parent]! <= at) break; // on a tie, the parent was added earlier and stays ahead
      this.#move(parent, index);
      index = parent;
    }
    this.#put(index, at, sequence, event);
  }

  /** Removes and returns the earliest event, `undefined` when there is none. O(log n). */
  take(): T | undefined {
    if (this.#times.length === 0) return undefined;
    const first = this.#events[0];
    const at = this.#times.pop()!;
    const sequence = this.#sequences.pop()!;
    const event = this.#events.pop() as T;
    if (this.#times.length > 0) this.#siftDown(0, at, sequence, event);
    return first;
  }

  /** Keeps only the wanted events. O(n), so call it when about half of the events are unwanted. */
  retain(isWanted: (event: T, at: number) => boolean): void {
    let kept = 0;
    for (let index = 0; index < this.size; index++) {
      if (isWanted(this.#events[index]!, this.#times[index]!)) this.#move(index, kept++);
    }
    for (const array of [this.#times, this.#sequences, this.#events]) array.length = kept;
    for (let index = (kept >> 1) - 1; index >= 0; index--) {
      this.#siftDown(index, this.#times[index]!, this.#sequences[index]!, this.#events[index]!);
    }
  }

  #siftDown(from: number, at: number, sequence: number, event: T): void {
    const { size } = this;
    let index = from;
    for (let child = 2 * index + 1; child < size; child = 2 * index + 1) {
      if (child + 1 < size && this.#isBefore(child + 1, this.#times[child]!, this.#sequences[child]!)) child++;
      if (!this.#isBefore(child, at, sequence)) break;
      this.#move(child, index);
      index = child;
    }
    this.#put(index, at, sequence, event);
  }

  #isBefore(index: number, at: number, sequence: number): boolean {
    const other = this.#times[index]!;
    return other < at || (other === at && this.#sequences[index]! < sequence);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#times[from]!, this.#sequences[from]!, this.#events[from]!);
  }

  #put(index: number, at: number, sequence: number, event: T): void {
    this.#times[index] = at;
    this.#sequences[index] = sequence;
    this.#events[index] = event;
  }
}
