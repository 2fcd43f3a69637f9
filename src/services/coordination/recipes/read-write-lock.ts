import { checkName } from '../checks.ts';
import type { CoordinationStore } from '../store.ts';
import { QueueLock, READERS } from './queue-lock.ts';
import { checkOwnerOptions, Queue, type OwnerOptions } from './queue.ts';

/**
 * The key prefix of the writers' queue entries. A reader waits only for earlier writers (its `rivals`), while a writer
 * waits for all earlier entries.
 */
const WRITERS = 'writers/';

/**
 * A lock that many readers hold together, or one writer alone. Waiters get it in the order in which they asked, so
 * later readers cannot starve a writer. When a writer releases it, all readers next in line are woken at once.
 *
 * It is not reentrant: a nested read waits forever once a writer has asked in between.
 *
 * A `Mutex` costs less, so prefer it unless reads take a long time.
 */
export class ReadWriteLock {
  /** The lock for reading. */
  readonly read: QueueLock;
  /** The lock for writing. */
  readonly write: QueueLock;

  /**
   * @throws InvalidOptionError
   * @throws QuorateError with code `no-fencing` if the store gives no fencing tokens and `unsafe` is not set
   */
  constructor(store: CoordinationStore, name: string, options?: OwnerOptions) {
    const queue = new Queue(store, `read-write-locks/${checkName(name)}/`, checkOwnerOptions('ReadWriteLock', options));
    this.read = new QueueLock(queue, { group: READERS, isShared: true, rivals: WRITERS });
    this.write = new QueueLock(queue, { group: WRITERS });
  }
}
