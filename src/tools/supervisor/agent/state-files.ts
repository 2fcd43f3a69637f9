/**
 * The files in a supervisor agent's state directory: atomically written JSON state, and a file-based mailbox for
 * requests from other processes.
 */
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
import { QuorateError } from '../../../core/errors.ts';

/**
 * The file that holds the machine's boot id. An agent writes it on start, and deletes it after stopping its programs.
 * If a new agent finds the current boot id there, it continues the previous agent's work, and does not rerun programs
 * that have ended permanently.
 */
export const SESSION_FILE = 'session.json';

/** Holds the programs that a fleet assigned to the agent, so that it can run them while the store is unavailable. */
export const ASSIGNED_FILE = 'programs.json';

/** The mode of files that hold program options, which may contain secrets. */
export const PRIVATE_MODE = 0o600;

/** Replaces a file atomically, so that neither a reader nor a crash exposes a partial write. */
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

/**
 * Reads a file written by {@link writeJson}. Returns `null` if it does not exist.
 *
 * @throws QuorateError with code `state-damaged`
 */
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
    // Omit the parser's error, which quotes the file's contents.
    throw new QuorateError(
      'state-damaged',
      `${path} is damaged (not JSON); delete it to start without that saved state`,
    );
  }
}

/** Passes requests to an agent as files in a folder, so that the agent needs no port. */
export class Mailbox {
  readonly #directory: string;

  constructor(stateDirectory: string) {
    this.#directory = join(stateDirectory, 'requests');
    mkdirSync(this.#directory, { recursive: true, mode: 0o750 });
  }

  /** Submits a request. Returns a function that polls for the answer, and returns `null` until there is one. */
  ask(id: string, request: unknown): () => unknown {
    writeJson(join(this.#directory, `${id}.request`), request);
    const answer = join(this.#directory, `${id}.answer`);
    return () => {
      const value = readJson(answer);
      if (value !== null) rmSync(answer);
      return value;
    };
  }

  /** Cancels a request. Returns `true` if no agent had started it, in which case none ever will. */
  withdraw(id: string): boolean {
    const wasWaiting = remove(join(this.#directory, `${id}.request`));
    // An agent has already taken the request. Delete that file too: if the agent has died, the next agent would
    // otherwise run the request long after the caller gave up.
    if (!wasWaiting) remove(join(this.#directory, `${id}.taken`));
    return wasWaiting;
  }

  /**
   * Answers all requests. Each is renamed first, so that it is either taken or withdrawn, never both. It is deleted
   * only after its answer is written, so if the agent dies in between, the next agent handles it again.
   */
  answer(handle: (request: unknown) => unknown): void {
    for (const name of readdirSync(this.#directory)) {
      const id = /^(.*)\.(?:request|taken)$/.exec(name)?.[1];
      if (id === undefined) continue;
      const claimedPath = join(this.#directory, `${id}.taken`);
      const request = move(join(this.#directory, name), claimedPath) ? readJson(claimedPath) : null;
      if (request !== null) writeJson(join(this.#directory, `${id}.answer`), handle(request));
      rmSync(claimedPath, { force: true });
    }
  }
}

/**
 * Returns whether this call removed the file. `rmSync` does not reveal that if another process renames the file
 * concurrently.
 */
function remove(path: string): boolean {
  try {
    unlinkSync(path);
    return true;
  } catch {
    return false;
  }
}

/** Renames a file. Returns `false` if it does not exist. */
function move(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
    return false;
  }
}
