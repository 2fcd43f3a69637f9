/*
 * Repeatedly locks and updates a shared document. Usage: `lock-owner.ts PORT`, with the port of an embedded store
 * member. The parent process holds the document and is reached over IPC. This process never checks that it still holds
 * the lock, and exits with its parent.
 */
import { Mutex, type CoordinationStore } from '../../../src/entries/coordination.ts';
import { connectStore } from '../../../src/entries/coordination/node.ts';

/** A request to the document. */
export interface DocumentRequest {
  /** The version that a write is based on. Omitted for a read. */
  readonly seen?: number;
  readonly engine: string;
  readonly token: string;
}

/** The version that was read or written, or an error code. */
export type DocumentAnswer = number | string;

/** The only engine-specific code. */
const open = (port: string): Promise<CoordinationStore> => connectStore({ members: { a: `127.0.0.1:${port}` } });

function ask(request: DocumentRequest): Promise<DocumentAnswer> {
  process.send!(request);
  return new Promise((resolve) => process.once('message', resolve));
}

process.once('disconnect', () => process.exit());
const mutex = new Mutex(await open(process.argv[2]!), 'document', { ttlMs: 1000 });
for (;;) {
  const grant = await mutex.lock();
  const lock = { engine: grant.engine, token: `${grant.token}` };
  const seen = await ask(lock);
  if (typeof seen === 'number') await ask({ ...lock, seen });
  await grant.release();
}
