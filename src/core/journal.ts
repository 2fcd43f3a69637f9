/** One record of a {@link Journal}. */
export interface JournalRecord {
  /**
   * The name of the log that the record belongs to: 1 to 64 printable ASCII characters. Several logs can share a
   * journal.
   */
  readonly group: string;
  /**
   * The index of a log entry, from 1; 0 for other records, such as a vote. An entry at or below the group's last index
   * replaces the entry there and discards all later ones. This is how a log is truncated.
   */
  readonly index: number;
  /** The contents of the record. The caller must not change them after passing them in. */
  readonly data: Uint8Array;
}

/**
 * A write-ahead log: durable storage for the state of a protocol. Several groups (logs) can share one journal, and so
 * share its fsync calls. Raft, Paxos acceptors, transaction logs and outboxes all use this interface.
 *
 * After a failed write, every call rejects with the same error until the journal is reopened, because the contents of
 * the disk are unknown after a failed fsync.
 */
export interface Journal extends AsyncDisposable {
  /**
   * Appends records in order, and resolves when they are durable. Calls run in the order in which they were made, and
   * concurrent calls share one fsync. After a crash, all records of a call survive, or a prefix of them. A group begins
   * at index 1, or at an index that its last checkpoint allows.
   *
   * If the journal rejects a call for lack of space, it also rejects later calls for the same groups in the same turn
   * of the event loop, even if they would fit. Otherwise a log would have a gap.
   *
   * @throws InvalidOptionError (as a rejection) if an entry leaves a gap after the group's last index
   */
  append(records: readonly JournalRecord[]): Promise<void>;
  /**
   * Reads the durable entries of a group with `from <= index <= to`, in order. Returns as many as fit into `maxBytes`
   * of data, but at least one if there is one. If early entries were discarded, the result starts at the first entry
   * that is kept.
   */
  read(group: string, from: number, to: number, options?: ReadOptions): Promise<JournalRecord[]>;
  /**
   * Yields everything that is stored, in the order needed to rebuild the state. For each group, that is its checkpoint
   * (if any), the records that the checkpoint carried, and then the other records in append order. Replaced records are
   * left out.
   *
   * With `group`, it yields only that group, at a cost proportional to the size of the group. A journal may ignore this
   * option, so check the group of each item.
   */
  replay(options?: ReplayOptions): AsyncIterable<ReplayItem>;
  /**
   * Atomically stores a new checkpoint and `carry`. They replace the old checkpoint, the entries below `keepFrom`, and
   * all records with index 0 that were appended before this call. Records appended during the call are kept, whatever
   * their index. Resolves when the change is durable; a crash before that leaves the old state. If `chunks` throws,
   * nothing changes and the journal stays usable.
   *
   * @throws QuorateError with code `checkpoint-under-way` if the group is already writing a checkpoint
   */
  checkpoint(group: string, chunks: AsyncIterable<Uint8Array>, options: CheckpointOptions): Promise<void>;
  /**
   * Whether the journal wants an early checkpoint of a group, because its records prevent a lot of other groups' space
   * from being freed. Returns the lowest `keepFrom` that frees the space, or `null`. Nodes ask after each write, so it
   * must be cheap. A journal that frees records one by one does not need this method.
   */
  wantedCheckpoint?(group: string): Pick<CheckpointOptions, 'keepFrom'> | null;
  /**
   * Called by a group that has written its last records. Returns whether the group should move them into a checkpoint,
   * so that the segment file that holds them can be deleted. A checkpoint needs an open file just as a segment does, so
   * only one caller per segment gets `true`.
   *
   * @internal
   */
  claimFinalCheckpoint?(): boolean;
  /**
   * Reads a piece of a group's current checkpoint; `null` if there is none. A newer checkpoint may replace it between
   * two calls, so compare `sequence`.
   */
  readCheckpoint(group: string, offset: number, maxBytes: number): Promise<CheckpointPiece | null>;
  /** Waits for the appends in progress and releases the storage. Closing twice is harmless. */
  close(): Promise<void>;
}

/** Options of `replay` of a {@link Journal}. */
export interface ReplayOptions {
  /** The only group to yield. @defaultValue all groups */
  readonly group?: string;
  readonly signal?: AbortSignal | undefined;
}

/** Options of `read` of a {@link Journal}. */
export interface ReadOptions {
  /** How many bytes of data to return at most. The first entry is returned even if it is larger. @defaultValue 1 MiB */
  readonly maxBytes?: number;
  readonly signal?: AbortSignal | undefined;
}

/** Options of `checkpoint` of a {@link Journal}. */
export interface CheckpointOptions {
  /**
   * The index of the first entry to keep. If it is above the last entry, the next entry may have any index up to
   * `keepFrom`. `Infinity` keeps no entries, and the next entry may have any index.
   */
  readonly keepFrom: number;
  /**
   * Records with index 0 to carry over past the checkpoint. Use them for data, such as a vote, that is in the replaced
   * records but not in the checkpoint.
   */
  readonly carry: readonly JournalRecord[];
}

/** A piece of a checkpoint. */
export interface CheckpointPiece {
  /**
   * The sequence number of the checkpoint. It grows with each checkpoint of the group. All pieces of one checkpoint
   * have the same number.
   */
  readonly sequence: number;
  readonly offset: number;
  readonly data: Uint8Array;
  /** The size of the whole checkpoint in bytes. */
  readonly size: number;
}

/** What `replay` of a {@link Journal} yields. */
export type ReplayItem =
  | { readonly type: 'checkpoint'; readonly group: string; readonly chunks: AsyncIterable<Uint8Array> }
  | { readonly type: 'record'; readonly record: JournalRecord };
