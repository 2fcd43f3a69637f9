import { fork, type ChildProcess } from 'node:child_process';
import { expect, it, onTestFinished } from 'vitest';
import { openStore } from '../../../src/entries/coordination/node.ts';
import { isQuorateError } from '../../../src/entries/core.ts';
import { SharedDocument } from '../../services/coordination/histories/document.ts';
import { temporaryDirectory } from '../../storage/temporary-journal.ts';
import { budget } from '../../support/budget.ts';
import { bundledForTests } from './bundle.ts';
import { freePorts } from './free-ports.ts';
import type { DocumentAnswer, DocumentRequest } from './lock-owner.ts';
import { pause } from './pause.ts';

const program = bundledForTests(['test/e2e/process/lock-owner.ts']);

/** Serves a document, and pauses a lock owner between its read and its write until other owners have written. */
class PausingServer {
  readonly document = new SharedDocument();
  /** The outcomes of the writes by owners that had been paused. */
  readonly late: string[] = [];
  #paused: { readonly owner: ChildProcess; readonly version: number; readonly goOn: () => Promise<void> } | null = null;

  async answer(owner: ChildProcess, request: DocumentRequest): Promise<void> {
    const isWrite = request.seen !== undefined;
    const wasStopped = this.#paused?.owner === owner;
    const outcome = this.#execute(request);
    if (isWrite && wasStopped) {
      this.late.push(typeof outcome === 'string' ? outcome : 'accepted');
      this.#paused = null;
    }
    if (!isWrite && this.#paused === null) {
      this.#paused = { owner, version: this.document.version, goOn: await pause(owner.pid!) };
    }
    if (owner.connected) owner.send(outcome);
    if (this.#paused !== null && this.document.version > this.#paused.version + 2) await this.#paused.goOn();
  }

  #execute(request: DocumentRequest): DocumentAnswer {
    try {
      if (request.seen === undefined) return this.document.read(request);
      this.document.write(request.seen, request);
      return this.document.version;
    } catch (error) {
      if (!isQuorateError(error)) throw error;
      return error.code;
    }
  }

  /** Resumes the paused owner, if any. */
  async close(): Promise<void> {
    await this.#paused?.goOn();
  }
}

it("a lock owner paused by SIGSTOP beyond the lock's TTL cannot write after SIGCONT", async () => {
  const [port] = await freePorts(1);
  const directory = await temporaryDirectory();
  const store = await openStore({ id: 'a', members: { a: `127.0.0.1:${port}` }, directory });
  onTestFinished(() => store.close());
  const server = new PausingServer();
  onTestFinished(() => server.close());
  const pauses = budget(1, 10);
  await new Promise<void>((resolve, reject) => {
    for (let started = 0; started < 3; started++) {
      const owner = fork(program('lock-owner'), [`${port}`]);
      onTestFinished(() => void owner.disconnect());
      owner.once('exit', () => reject(new Error('an owner has ended')));
      owner.on('message', (request: DocumentRequest) => {
        server.answer(owner, request).then(() => server.late.length === pauses && resolve(), reject);
      });
    }
  });
  expect(server.late).toEqual(Array.from({ length: pauses }, () => 'stale-token'));
  expect(server.document.lostUpdates).toEqual([]);
});
