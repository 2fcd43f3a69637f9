/*
 * A process that takes turns at a document with others: `lock-owner.ts PORT`, where a member of the embedded store listens. The document
 * is at its parent, which it asks by messages. It never looks whether it still has the lock, and ends with its parent.
 */
import { Mutex, type CoordinationStore } from '../../../src/entries/coordination.js';
import { connectStore } from '../../../src/entries/coordination/node.js';

/** A request to the document. */
export interface DocumentRequest {
  /** The version that a new one is made of; none to read. */
  readonly seen?: number;
  readonly engine: string;
  readonly token: string;
}

/** The version that was read or written, or why the document has refused it. */
export type DocumentAnswer = number | string;

/** All that depends on the engine. */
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
