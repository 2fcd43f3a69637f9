import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidOptionError, QuorateError, systemClock, TimeoutError } from '../../core/index.js';
import type { CallOptions } from '../../host/index.js';
import { checkSignal, holdProcess, pauseInBackground } from '../../waiting/index.js';
import { isAlive } from '../run/processes.js';
import { checkDirectory } from './options.js';
import { Mailbox, readJson } from './state-files.js';
import { STATUS_FILE, type AgentStatus, type PublishedStatus } from './status.js';

/** How long an agent may take to answer, in milliseconds. */
const DEADLINE_MS = 10_000;
const LOOK_MS = 20;

/** What {@link AgentClient.status} finds. */
export interface FoundStatus extends AgentStatus {
  /** Whether the agent runs. Without it the rest is what it knew last, and an upgrade stands still until an agent runs again. */
  readonly running: boolean;
}

/** Asks the agent that uses a folder of this machine, from another process. Whoever may write to the folder may ask. */
export class AgentClient {
  readonly #directory: string;

  /** @throws InvalidOptionError when no agent has ever used the folder */
  constructor(directory: string) {
    this.#directory = checkDirectory(directory);
    if (!existsSync(join(this.#directory, STATUS_FILE)))
      throw new InvalidOptionError(
        'directory',
        directory,
        'the folder of an agent; start one with openAgent or quorate supervise',
      );
  }

  /** How the agent and its programs are. @throws QuorateError with code `state-damaged` */
  status(): FoundStatus {
    const { agent, status } = readJson(join(this.#directory, STATUS_FILE)) as PublishedStatus;
    return { running: isAlive(agent), ...status };
  }

  /** As {@link Agent.deploy}. @throws QuorateError with code `no-agent`, too, and TimeoutError */
  deploy(version: string, options?: CallOptions): Promise<void> {
    return this.#ask({ type: 'deploy', version }, options);
  }

  /** As {@link Agent.abort}. @throws QuorateError with code `no-agent`, too, and TimeoutError */
  abort(options?: CallOptions): Promise<void> {
    return this.#ask({ type: 'abort' }, options);
  }

  async #ask(request: object, { signal: given }: CallOptions = {}): Promise<void> {
    const signal = checkSignal(given);
    if (!this.status().running)
      throw new QuorateError('no-agent', `no agent uses ${this.#directory} now; start one, then ask again`);
    const release = holdProcess(systemClock); // nothing else may be open until the answer comes
    try {
      await this.#answer(request, signal);
    } finally {
      release();
    }
  }

  async #answer(request: object, signal: AbortSignal | undefined): Promise<void> {
    const mailbox = new Mailbox(this.#directory);
    const id = randomBytes(8).toString('hex');
    const answered = mailbox.ask(id, request);
    for (const until = systemClock.now() + DEADLINE_MS; ; await pauseInBackground(systemClock, LOOK_MS, signal)) {
      const answer = answered() as { readonly ok: boolean; readonly code: string; readonly message: string } | null;
      if (answer?.ok === true) return;
      if (answer !== null) throw new QuorateError(answer.code, answer.message);
      if (systemClock.now() < until && signal?.aborted !== true) continue;
      const outcome = mailbox.withdraw(id) ? 'failed' : 'unknown';
      signal?.throwIfAborted();
      throw new TimeoutError('the agent', DEADLINE_MS, { outcome });
    }
  }
}
