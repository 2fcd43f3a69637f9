/** A simulated disk, which can lose unsynced writes in a crash and corrupt stored data. */

interface Operation<Write, Checkpoint> {
  /** The records of an append, of which a prefix may survive a crash; `null` for an atomic operation. */
  readonly writes: readonly Write[] | null;
  readonly replacement: SimulatedCheckpoint<Write, Checkpoint> | null;
  done(): void;
}

/** A checkpoint on a {@link SimulatedDisk}, and which older records it leaves in place. */
export interface SimulatedCheckpoint<Write, Checkpoint> {
  readonly checkpoint: Checkpoint;
  /** Returns whether an older record stays on the disk. */
  readonly keep: (record: Write) => boolean;
  /** The records to write in place of those that `keep` drops. */
  readonly carry: readonly Write[];
}

/** The position of corrupted data. `index` is that of a record, or -1 for the checkpoint. */
interface Damage {
  readonly index: number;
  /** Whether the record was the last on the disk. A reader then mistakes the corruption for a torn write. */
  readonly last: boolean;
}

/**
 * The disk of a simulated node. It holds the durable data and the pending operations, which complete in order. In a
 * crash, the first few pending operations may survive without being acknowledged, and the rest are lost. Of the first
 * lost append, the leading records may survive; a torn record after them is dropped.
 */
export class SimulatedDisk<Write, Checkpoint> {
  /** The durable records, in order. */
  records: Write[] = [];
  /** The durable checkpoint. */
  checkpoint: Checkpoint | null = null;
  readonly #onQueued: () => void;
  #queue: Operation<Write, Checkpoint>[] = [];
  #damage: Damage | null = null;

  /** @param onQueued - called when an operation is queued */
  constructor(onQueued: () => void) {
    this.#onQueued = onQueued;
  }

  /** Whether no operation is pending. */
  get idle(): boolean {
    return this.#queue.length === 0;
  }

  /** The records that were appended, but are not durable yet. */
  pending(): readonly Write[] {
    return this.#queue.flatMap((operation) => operation.writes ?? []);
  }

  /** Whether these records can be read, that is, none of them has flipped bits. */
  readable(records: readonly Write[]): boolean {
    return this.#damage === null || this.#damage.index < 0 || !records.includes(this.records[this.#damage.index]!);
  }

  /** Whether the checkpoint can be read. */
  get checkpointReadable(): boolean {
    return this.#damage === null || this.#damage.index >= 0;
  }

  /** Appends records; `done` is called when they are durable, or never if the node crashes first. */
  append(writes: readonly Write[], done: () => void): void {
    this.#queue.push({ writes, replacement: null, done });
    this.#onQueued();
  }

  /** Replaces the checkpoint and the records that it does not keep, atomically. */
  replace(replacement: SimulatedCheckpoint<Write, Checkpoint>, done: () => void): void {
    this.#queue.push({ writes: null, replacement, done });
    this.#onQueued();
  }

  /** Makes the oldest pending operation durable, and calls its `done`. */
  completeNext(): void {
    const operation = this.#queue.shift();
    if (operation === undefined) return;
    this.#apply(operation);
    operation.done();
  }

  /**
   * Simulates a power cut. Returns how many pending operations survived whole, and how many records of the next one.
   */
  crash(random: () => number): { readonly operations: number; readonly records: number } {
    let operations = 0;
    let records = 0;
    for (const operation of this.#queue) {
      // An operation survives whole with a probability of 30%. With 20%, an append is torn and keeps a random prefix.
      const draw = random();
      if (draw < 0.7) {
        if (operation.writes !== null && draw < 0.2) {
          records = Math.floor(random() * operation.writes.length);
          this.#push(operation.writes, records);
        }
        break;
      }
      this.#apply(operation);
      operations++;
    }
    this.#queue = [];
    return { operations, records };
  }

  /**
   * Corrupts a record or the checkpoint. `where` is the position on the disk, from 0 (the oldest data) to 1 (the last
   * record). The last record is corrupted only if `where` is exactly 1.
   */
  flipBits(where: number): void {
    const first = this.checkpoint === null ? 0 : -1;
    const last = this.records.length - 1;
    const index = where === 1 ? last : first + Math.floor(where * (last - first));
    if (index < first || (index === last && where < 1)) return;
    this.#damage ??= { index, last: index === last && index >= 0 };
  }

  /** Erases all data and all pending operations. */
  wipe(): void {
    this.records = [];
    this.checkpoint = null;
    this.#damage = null;
    this.#queue = [];
  }

  /** Undoes `flipBits`. */
  repair(): void {
    this.#damage = null;
  }

  /**
   * Checks the disk, as a node does when it starts. Drops a corrupt last record, and returns whether the rest is
   * intact.
   */
  open(): boolean {
    if (this.#damage === null) return true;
    const { index, last } = this.#damage;
    if (!last || index !== this.records.length - 1) return false;
    this.records.pop();
    this.#damage = null;
    return true;
  }

  #apply({ writes, replacement }: Operation<Write, Checkpoint>): void {
    if (writes !== null) this.#push(writes, writes.length);
    if (replacement !== null) this.#replace(replacement);
  }

  #push(writes: readonly Write[], count: number): void {
    for (let i = 0; i < count; i++) this.records.push(writes[i]!);
  }

  #replace({ checkpoint, keep, carry }: SimulatedCheckpoint<Write, Checkpoint>): void {
    const old = this.records;
    this.checkpoint = checkpoint;
    this.records = [...carry];
    let damage: Damage | null = null;
    for (let index = 0; index < old.length; index++) {
      if (!keep(old[index]!)) continue;
      // Track the corrupted record at its new index. It can no longer pass for a torn final write: even if the records
      // after it are dropped from this list, they would still follow it on a real disk.
      if (index === this.#damage?.index) damage = { index: this.records.length, last: false };
      this.records.push(old[index]!);
    }
    this.#damage = damage; // damage to the old checkpoint is discarded with it
  }
}
