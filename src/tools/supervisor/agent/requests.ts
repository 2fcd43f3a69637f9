import { evictOldest } from '../../../core/collections/evict.ts';
import { isQuorateError, QuorateError } from '../../../core/errors.ts';
import { reasonOf } from '../../../core/reason.ts';
import type { Agent } from './agent.ts';
import type { VersionSource } from './source.ts';

/**
 * A request from another process to an agent. The sender repeats a `fetch` with the same `id` while the answer is
 * `pending`.
 */
export type AgentRequest =
  | { readonly type: 'abort' }
  | { readonly type: 'deploy'; readonly version: string }
  | { readonly type: 'fetch'; readonly id: string; readonly version: string; readonly source: VersionSource };

/** The agent's response to an {@link AgentRequest}. */
export type AgentAnswer =
  | { readonly ok: true; readonly pending?: true }
  | { readonly ok: false; readonly code: string; readonly message: string };

/** How many download results are kept for the clients that poll for them. */
const MAX_FETCHES = 64;

/** Handles the deploy, abort and fetch requests that other processes send to an agent. */
export class AgentRequests {
  readonly #agent: Agent;
  readonly #publish: () => void;
  readonly #fetches = new Map<string, { answer: AgentAnswer }>();

  /** @param publish - writes the status, so that the requester sees the effect */
  constructor(agent: Agent, publish: () => void) {
    this.#agent = agent;
    this.#publish = publish;
  }

  answer(value: unknown): AgentAnswer {
    const request = Object(value) as AgentRequest;
    const type: string = request.type;
    try {
      if (request.type === 'fetch') return this.#fetch(request);
      if (request.type === 'deploy') this.#agent.deploy(request.version);
      else if (type === 'abort') this.#agent.abort();
      else
        throw new QuorateError(
          'unknown-request',
          `this agent does not know the request ${type}; replace it by a newer one`,
        );
      this.#publish();
      return { ok: true };
    } catch (error) {
      return errorAnswer(error);
    }
  }

  #fetch({ id, version, source }: AgentRequest & { readonly type: 'fetch' }): AgentAnswer {
    const existing = this.#fetches.get(id);
    if (existing !== undefined) return existing.answer;
    evictOldest(this.#fetches, MAX_FETCHES - 1);
    const entry: { answer: AgentAnswer } = { answer: { ok: true, pending: true } };
    this.#fetches.set(id, entry);
    this.#agent.fetch(version, source).then(
      () => (entry.answer = { ok: true }),
      (error: unknown) => (entry.answer = errorAnswer(error)),
    );
    return entry.answer;
  }
}

function errorAnswer(error: unknown): AgentAnswer {
  return { ok: false, code: isQuorateError(error) ? error.code : 'error', message: reasonOf(error) };
}
