import { LinkedMap } from '../collections/linked-map.ts';
import { onAbort } from './signals.ts';

interface Waiter {
  admit(): void;
  fail(reason: unknown): void;
}

/** A semaphore: it limits concurrent work, and admits waiters in the order of their arrival. Urgent ones go first. */
export class Slots {
  readonly #urgent = new LinkedMap<Waiter, Waiter>();
  readonly #ordinary = new LinkedMap<Waiter, Waiter>();
  #size: number;
  #urgentSize: number;
  #used = 0;

  /** @param urgentSize - the limit for urgent waiters. The slots beyond `size` are reserved for them. */
  constructor(size: number, urgentSize = size) {
    this.#size = size;
    this.#urgentSize = urgentSize;
  }

  get used(): number {
    return this.#used;
  }

  get waiting(): number {
    return this.#urgent.size + this.#ordinary.size;
  }

  /** Changes the limits. Holders above a lower limit keep their slots. */
  resize(size: number, urgentSize = size): void {
    this.#size = size;
    this.#urgentSize = urgentSize;
    this.#admitAll();
  }

  /** Takes a slot if one is free. */
  tryAcquire(isUrgent = false): boolean {
    if (this.#used >= (isUrgent ? this.#urgentSize : this.#size)) return false;
    this.#used++;
    return true;
  }

  /** Waits for a slot, which the caller must {@link release}. @throws the reason of the signal */
  acquire(signal?: AbortSignal, isUrgent = false): Promise<void> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.tryAcquire(isUrgent)) return resolve();
      const queue = isUrgent ? this.#urgent : this.#ordinary;
      const leave = (): void => {
        queue.delete(waiter);
        unwatch?.();
      };
      const waiter: Waiter = { admit: () => (leave(), resolve()), fail: (reason) => (leave(), reject(reason)) };
      const unwatch = signal && onAbort(signal, () => waiter.fail(signal.reason));
      queue.set(waiter, waiter);
    });
  }

  release(): void {
    this.#used--;
    this.#admitAll();
  }

  /** Runs `work` in a slot. It starts synchronously if a slot is free. @throws the reason of the signal, if it waits */
  async run<Result>(work: () => Result | Promise<Result>, signal?: AbortSignal): Promise<Result> {
    if (!this.tryAcquire()) await this.acquire(signal);
    try {
      return await work();
    } finally {
      this.release();
    }
  }

  /** Rejects all waiters. Holders keep their slots. */
  rejectWaiting(reason: unknown): void {
    for (const waiter of [...this.#urgent.values(), ...this.#ordinary.values()]) waiter.fail(reason);
  }

  #admitAll(): void {
    this.#admit(this.#urgent, true);
    this.#admit(this.#ordinary, false);
  }

  #admit(queue: LinkedMap<Waiter, Waiter>, isUrgent: boolean): void {
    while (queue.size > 0 && this.tryAcquire(isUrgent)) queue.first!.admit();
  }
}
