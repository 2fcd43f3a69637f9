import {
  closeSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  unlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { QuorateError } from '../../../base/core/errors.js';

/** The mode of a file with the options of programs, which may have secrets. */
export const PRIVATE = 0o600;

/** Replaces a file as a whole, so that a reader and a crash find the old or the new one. */
export function writeJson(path: string, value: unknown, mode = 0o640): void {
  const file = openSync(`${path}.new`, 'w', mode);
  try {
    writeFileSync(file, `${JSON.stringify(value)}\n`); // `writeSync` may write only a part, and not fail
    fsyncSync(file);
  } finally {
    closeSync(file);
  }
  renameSync(`${path}.new`, path);
}

/** Reads what {@link writeJson} has written; `null` when there is nothing. @throws QuorateError with code `state-damaged` */
export function readJson(path: string): unknown {
  let text: string;
  try {
    text = readFileSync(path, 'utf8');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null;
    throw error;
  }
  try {
    return JSON.parse(text);
  } catch {
    // Without the error of the parser, which quotes the file.
    throw new QuorateError(
      'state-damaged',
      `${path} is damaged (not JSON); delete it to start without that saved state`,
    );
  }
}

/** What operators ask an agent for, as files in a folder, so that it needs no port. */
export class Mailbox {
  readonly #directory: string;

  constructor(state: string) {
    this.#directory = join(state, 'requests');
    mkdirSync(this.#directory, { recursive: true, mode: 0o750 });
  }

  /** Leaves a request. Returns a function that looks for the answer, which is `null` as long as there is none. */
  ask(id: string, request: unknown): () => unknown {
    writeJson(join(this.#directory, `${id}.request`), request);
    const answer = join(this.#directory, `${id}.answer`);
    return () => {
      const value = readJson(answer);
      if (value !== null) rmSync(answer);
      return value;
    };
  }

  /** Takes back a request. Returns whether that was in time: no agent has begun with it, and none will. */
  withdraw(id: string): boolean {
    const wasWaiting = remove(join(this.#directory, `${id}.request`));
    if (!wasWaiting) remove(join(this.#directory, `${id}.taken`)); // or the next agent would do it, however late
    return wasWaiting;
  }

  /**
   * Answers all requests. One is renamed first, so that it is either taken or withdrawn, never both. It is removed after its answer is written: when
   * an agent dies meanwhile, the next one answers it again.
   */
  answer(handle: (request: unknown) => unknown): void {
    for (const name of readdirSync(this.#directory)) {
      const id = /^(.*)\.(?:request|taken)$/.exec(name)?.[1];
      if (id === undefined) continue;
      const taken = join(this.#directory, `${id}.taken`);
      const request = move(join(this.#directory, name), taken) ? readJson(taken) : null;
      if (request !== null) writeJson(join(this.#directory, `${id}.answer`), handle(request));
      rmSync(taken, { force: true });
    }
  }
}

/** Returns whether this call has removed the file, which `rmSync` does not tell when another process renames it meanwhile. */
function remove(path: string): boolean {
  try {
    unlinkSync(path);
    return true;
  } catch {
    return false;
  }
}

/** Returns whether the file was there. */
function move(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return false;
  }
}
