/**
 * The client of a supervisor agent on the same machine. It exchanges requests and responses as files in the agent's
 * folder (`Mailbox`), and reads the agent's status file, where `hasLeft` marks an agent that has shut down.
 */
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { InvalidOptionError, QuorateError, TimeoutError } from '../../../core/errors.ts';
import { checkOptionKeys } from '../../../core/options.ts';
import { systemClock } from '../../../core/system.ts';
import { checkSignal, sleep } from '../../../core/waiting/index.ts';
import type { CallOptions } from '../../../host/requests/call-options.ts';
import { isAlive } from '../run/processes.ts';
import { checkDirectory } from './options.ts';
import type { AgentAnswer, AgentRequest } from './requests.ts';
import { checkDeploy, type VersionSource } from './source.ts';
import { Mailbox, readJson } from './state-files.ts';
import { STATUS_FILE, type AgentStatus, type PublishedStatus } from './status.ts';

/** How long an agent may take to answer, in milliseconds. */
const ANSWER_TIMEOUT_MS = 10_000;
const POLL_MS = 20;
const FETCH_POLL_MS = 150;

/** The result of {@link AgentClient.status}: the agent's status, and whether the agent is running. */
export interface FoundStatus extends AgentStatus {
  /**
   * Whether the agent is running. If not, the other fields are its last known status, and any upgrade pauses until an
   * agent runs again.
   */
  readonly running: boolean;
}

/**
 * Controls an agent from another process on the same machine, through the agent's folder. Anyone who can write to the
 * folder can control the agent.
 *
 * A download of more than 4 GiB or 30 minutes fails a deploy with `no-such-version`. A network error, or status 429 or
 * 5xx, is first retried twice.
 */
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

  /**
   * Returns the status of the agent and its programs.
   *
   * @throws QuorateError with code `state-damaged` if the agent's status file is not valid JSON
   */
  status(): FoundStatus {
    const { agent, status, hasLeft = false } = readJson(join(this.#directory, STATUS_FILE)) as PublishedStatus;
    return { running: !hasLeft && isAlive(agent), ...status };
  }

  /**
   * Asks the agent to upgrade all programs to a version: see {@link Agent.deploy}. With `url` and `sha256`, first waits
   * until the agent has downloaded the version: see {@link Agent.fetch}, which also lists the download errors.
   *
   * @throws QuorateError with a code of `Agent.deploy`, or `no-agent` if no agent is running; TimeoutError if the agent
   * does not answer within 10 seconds
   */
  async deploy(version: string, options?: CallOptions & Partial<VersionSource>): Promise<void> {
    const { call, source } = checkDeploy(options);
    if (source !== null) {
      const request = { type: 'fetch', id: randomUUID(), version, source } as const;
      while ((await this.#request(request, call)).pending) await sleep(systemClock, FETCH_POLL_MS, call.signal);
    }
    await this.#request({ type: 'deploy', version }, call);
  }

  /**
   * Asks the agent to roll back the upgrade or change in progress: see {@link Agent.abort}.
   *
   * @throws QuorateError with a code of `Agent.abort`, or `no-agent` if no agent is running; TimeoutError if the agent
   * does not answer within 10 seconds
   */
  async abort(options?: CallOptions): Promise<void> {
    await this.#request({ type: 'abort' }, options);
  }

  async #request(
    request: AgentRequest,
    options: CallOptions | undefined,
  ): Promise<AgentAnswer & { readonly ok: true }> {
    const signal = checkSignal(checkOptionKeys('AgentClient', options, 'signal')?.signal);
    if (!this.status().running)
      throw new QuorateError('no-agent', `no agent uses ${this.#directory} now; start one, then try again`);
    const mailbox = new Mailbox(this.#directory);
    const id = randomBytes(8).toString('hex');
    const readAnswer = mailbox.ask(id, request);
    try {
      for (const deadline = systemClock.now() + ANSWER_TIMEOUT_MS; ; await sleep(systemClock, POLL_MS, signal)) {
        const answer = readAnswer() as AgentAnswer | null;
        if (answer?.ok === true) return answer;
        if (answer !== null) throw new QuorateError(answer.code, answer.message);
        if (systemClock.now() >= deadline)
          throw new TimeoutError('the agent', ANSWER_TIMEOUT_MS, {
            outcome: mailbox.withdraw(id) ? 'failed' : 'unknown',
          });
      }
    } finally {
      mailbox.withdraw(id);
    }
  }
}
