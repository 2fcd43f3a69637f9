/**
 * A priority queue of events by time; events of equal time come out in the order in which they were added, so that a
 * simulation is reproducible. A binary heap: O(log n) to add and to take, O(1) to add an event that is later than all
 * others.
 *
 * @group Inner
 */
export class EventQueue<T> {
  // The heap is stored in three parallel arrays, to avoid allocating an object per event.
  readonly #times: number[] = [];
  readonly #orders: number[] = [];
  readonly #events: T[] = [];
  #added = 0;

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
    const order = this.#added++;
    let place = this.#times.length;
    this.#put(place, at, order, event);
    while (place > 0) {
      const parent = (place - 1) >> 1;
      if (this.#times[parent]! <= at) break; // equal times: the parent came first
      this.#move(parent, place);
      place = parent;
    }
    this.#put(place, at, order, event);
  }

  /** Removes and returns the earliest event, `undefined` when there is none. O(log n). */
  take(): T | undefined {
    if (this.#times.length === 0) return undefined;
    const first = this.#events[0];
    const at = this.#times.pop()!;
    const order = this.#orders.pop()!;
    const event = this.#events.pop() as T;
    if (this.#times.length > 0) this.#siftDown(0, at, order, event);
    return first;
  }

  /** Keeps only the wanted events. O(n), so call it when about half of the events are unwanted. */
  retain(isWanted: (event: T, at: number) => boolean): void {
    let kept = 0;
    for (let place = 0; place < this.size; place++) {
      if (isWanted(this.#events[place]!, this.#times[place]!)) this.#move(place, kept++);
    }
    for (const array of [this.#times, this.#orders, this.#events]) array.length = kept;
    for (let place = (kept >> 1) - 1; place >= 0; place--) {
      this.#siftDown(place, this.#times[place]!, this.#orders[place]!, this.#events[place]!);
    }
  }

  #siftDown(from: number, at: number, order: number, event: T): void {
    const { size } = this;
    let place = from;
    for (let child = 2 * place + 1; child < size; child = 2 * place + 1) {
      if (child + 1 < size && this.#before(child + 1, this.#times[child]!, this.#orders[child]!)) child++;
      if (!this.#before(child, at, order)) break;
      this.#move(child, place);
      place = child;
    }
    this.#put(place, at, order, event);
  }

  #before(place: number, at: number, order: number): boolean {
    const other = this.#times[place]!;
    return other < at || (other === at && this.#orders[place]! < order);
  }

  #move(from: number, to: number): void {
    this.#put(to, this.#times[from]!, this.#orders[from]!, this.#events[from]!);
  }

  #put(place: number, at: number, order: number, event: T): void {
    this.#times[place] = at;
    this.#orders[place] = order;
    this.#events[place] = event;
  }
}
