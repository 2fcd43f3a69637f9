/**
 * Support for HAProxy's agent-check protocol, in which a small program on each server (its agent) reports the weight
 * and state that the server should have.
 */
import { evictOldest } from '../core/collections/evict.ts';
import { MalformedError } from '../core/errors.ts';
import type { Balancer, NodeState } from './balancer.ts';
import { checkNode } from './checks.ts';
import { AGENT_DOWN, AGENT_STOPPED, type Reasons } from './reasons.ts';

/** A parsed agent report. Fields that the agent did not mention are absent. */
export interface AgentReport {
  /** The requested fraction of the configured weight: 0.75 for `75%` or `weight:75%`. It is at most 256. */
  readonly weight?: number;
  /** The requested absolute weight, from 0 to 256: 50 for `weight:50`. It overrides the configured weight. */
  readonly absoluteWeight?: number;
  /** The maximum number of concurrent requests that the server asks for. */
  readonly maxInFlight?: number;
  /** Whether the operator allows requests to the server: false for `drain` and `maint`, true for `ready`. */
  readonly admitted?: boolean;
  /** Set for `drain`: the server keeps its sessions and gets no new ones. */
  readonly keepsSessions?: true;
  /** Whether the server is up: false for `down`, `fail` and `stopped`. */
  readonly up?: boolean;
}

/** Limits the length of a report. */
const MAX_LENGTH = 1024;
/** The maximum weight in HAProxy. */
const MAX_ABSOLUTE_WEIGHT = 256;
/** The largest percentage: weight 1 then reaches HAProxy's maximum. */
const MAX_PERCENT = 25_600;

/**
 * Reads a report of HAProxy's agent-check: one line of words such as `75%`, `weight:50`, `up`, `ready`, `drain`,
 * `maint`, `down`, `maxconn:30`, separated by spaces, tabs or commas; text after `#` is ignored. If words contradict
 * each other, the last one wins. Unknown words are ignored.
 *
 * @throws MalformedError if the report is too long, or a number is invalid
 */
export function parseAgentReport(text: string): AgentReport {
  if (typeof text !== 'string' || text.length > MAX_LENGTH)
    throw new MalformedError(`an agent report must be a string of at most ${MAX_LENGTH} characters`);
  const [line] = text.split(/[\r\n#]/, 1) as [string];
  const { weight, state, ...rest }: ReportFields = line
    .toLowerCase()
    .split(/[\s,]+/) // \s also matches a byte-order mark
    .reduce((words, word) => ({ ...words, ...parseWord(word) }), {});
  return { ...rest, ...weight, ...state };
}

/**
 * The fields parsed from the words of a report. Related fields are nested, so that a later word, such as `weight:50`,
 * completely overrides an earlier one of its kind, such as `75%`.
 */
interface ReportFields extends Pick<AgentReport, 'maxInFlight' | 'up'> {
  readonly weight?: Pick<AgentReport, 'weight' | 'absoluteWeight'>;
  readonly state?: Pick<AgentReport, 'admitted' | 'keepsSessions'>;
}

function parseWord(word: string): ReportFields {
  const [, name = '', value = ''] = /^(weight:|maxconn:|)(.*)$/s.exec(word)!;
  if (name === 'maxconn:') return { maxInFlight: parseNumber(value, word) };
  if (value.endsWith('%')) return { weight: { weight: parseNumber(value.slice(0, -1), word, MAX_PERCENT) / 100 } };
  if (name === 'weight:') return { weight: { absoluteWeight: parseNumber(value, word, MAX_ABSOLUTE_WEIGHT) } };
  if (word === 'ready') return { state: { admitted: true } };
  if (word === 'drain') return { state: { admitted: false, keepsSessions: true } };
  if (word === 'maint') return { state: { admitted: false } };
  if (word === 'up') return { up: true };
  return ['down', 'fail', 'failed', 'stopped'].includes(word) ? { up: false } : {};
}

function parseNumber(digits: string, word: string, max = Infinity): number {
  if (/^\d{1,9}$/.test(digits) && Number(digits) <= max) return Number(digits);
  const limit = max === Infinity ? '' : ` up to ${max}`;
  throw new MalformedError(`an agent reported ${JSON.stringify(word)}; its value must be a whole number${limit}`);
}

/** The settings that a server's agent has reported. */
interface AgentSettings {
  /** The requested fraction of the configured weight; `absoluteWeight` overrides it. */
  readonly weightFactor: number | undefined;
  readonly absoluteWeight: number | undefined;
  /** Whether the operator allows new requests: false after `drain` or `maint`. */
  readonly admitted: boolean;
  readonly keepsSessions: boolean;
  readonly up: boolean;
}

/** A server's configured state, with the settings from its agent. */
interface ServerWithAgent extends NodeState, AgentSettings {
  /** The effective weight that was passed to the balancer. */
  readonly appliedWeight: number;
}

/** The settings before an agent's first report: the server is up, and has its full configured weight. */
const DEFAULT_SETTINGS: AgentSettings = {
  weightFactor: 1,
  absoluteWeight: undefined,
  admitted: true,
  keepsSessions: false,
  up: true,
};

/** The maximum number of removed servers whose agent settings are remembered, in case they are added again. */
const MAX_REMOVED = 10_000;

/**
 * Lets an agent on each server set its weight or drain it, like HAProxy's agent-check. `75%` is relative to the
 * configured weight. After `drain`, a server keeps its sessions and gets no new ones. After `maint` or `down`, it gets
 * no requests until `ready` or `up`. The panic mode of `PriorityLevels` overrides `down`, but not `maint` or `setAvailable`.
 *
 * Poll the agents yourself every few seconds. Give the servers to this object, with `followEndpoints(agents, source)` or
 * `replaceNodes`. A weight that is set on the balancer instead, as an HTTP pool does, becomes the configured weight, and
 * the server's next report applies to it. Pass the outermost layer: inside `SlowStart`, a weight of the ramp would be
 * taken for the configured one.
 */
export class AgentWeights {
  readonly #balancer: Pick<Balancer, 'add' | 'setAvailable' | 'stateOf'> & Partial<Pick<Balancer, 'remove'>>;
  readonly #servers = new Map<string, ServerWithAgent>();
  readonly #removedSettings = new Map<string, AgentSettings>();
  /** The number of servers at which `#adopt` next drops those that have left the balancer. */
  #sweepAtSize = 0;

  constructor(balancer: Pick<Balancer, 'add' | 'setAvailable' | 'stateOf'> & Partial<Pick<Balancer, 'remove'>>) {
    this.#balancer = balancer;
  }

  /** The balancer that this object feeds, for `walkLayers`. @internal */
  get inside(): readonly object[] {
    return [this.#balancer];
  }

  /** All servers, in the order in which they were added. O(servers). */
  get nodes(): readonly string[] {
    return [...this.#servers.keys()];
  }

  /** {@inheritDoc Balancer.stateOf} */
  stateOf(node: string): NodeState | undefined {
    const server = this.#servers.get(node);
    return server && { weight: server.weight, available: server.available };
  }

  /** Adds a server to the balancer, or changes its configured weight. @throws InvalidOptionError */
  add(node: string, weight = 1): void {
    checkNode(node, weight);
    const before = this.#servers.get(node) ?? {
      ...(this.#removedSettings.get(node) ?? DEFAULT_SETTINGS),
      available: true,
    };
    const server = withEffectiveWeight({ ...before, weight });
    this.#balancer.add(node, server.appliedWeight);
    this.#servers.set(node, server);
    this.#removedSettings.delete(node);
    if (reasonsOf(server)) this.#applyReasons(node, server);
  }

  /** Removes a server, from the balancer too. */
  remove(node: string): void {
    const server = this.#servers.get(node);
    if (server === undefined) return;
    this.#servers.delete(node);
    this.#removedSettings.set(node, server);
    evictOldest(this.#removedSettings, MAX_REMOVED);
    this.#balancer.remove?.(node);
  }

  /**
   * Takes a server out of service, or puts it back. An available server gets requests only if its agent also allows them. Ignored
   * for unknown servers.
   */
  setAvailable(node: string, available: boolean): void {
    const server = this.#servers.get(node);
    if (server !== undefined) this.#applySettings(node, server, { ...server, available });
  }

  /**
   * Applies the report of a server's agent; see `parseAgentReport`. Ignored for unknown servers.
   *
   * @throws MalformedError
   */
  report(node: string, text: string): void {
    const server = this.#servers.get(node) ?? this.#adopt(node);
    if (server === undefined) return;
    const {
      weight: weightFactor,
      absoluteWeight,
      admitted,
      keepsSessions = false,
      up = server.up,
    } = parseAgentReport(text);
    const hasWeight = weightFactor !== undefined || absoluteWeight !== undefined;
    this.#applySettings(node, server, {
      ...server,
      ...(hasWeight ? { weightFactor, absoluteWeight } : {}),
      ...(admitted === undefined ? {} : { admitted, keepsSessions }),
      up,
    });
  }

  #applySettings(node: string, before: ServerWithAgent, changed: ServerWithAgent): void {
    const { weight = before.appliedWeight } = this.#balancer.stateOf?.(node) ?? {};
    // If the balancer's weight is not the one last applied here, the user changed it directly. Adopt it as the
    // configured weight.
    const server = withEffectiveWeight(weight === before.appliedWeight ? changed : { ...changed, weight });
    this.#servers.set(node, server);
    // Do not re-add a server that the user removed directly from the balancer.
    if (this.#balancer.stateOf !== undefined && !this.#balancer.stateOf(node)) return;
    if (reasonsOf(server) || reasonsOf(before)) this.#applyReasons(node, server);
    this.#balancer.add(node, server.appliedWeight);
  }

  #applyReasons(node: string, server: ServerWithAgent): void {
    const reasons = reasonsOf(server);
    // Even an available server needs one of the agent's reasons, by which the balancer knows whose reasons to clear.
    this.#balancer.setAvailable(node, reasons === 0, reasons || AGENT_STOPPED);
  }

  /** Takes on a server that was added directly to the balancer. Such servers leave unnoticed, so it looks for those too. */
  #adopt(node: string): ServerWithAgent | undefined {
    const state = this.#balancer.stateOf?.(node);
    if (state === undefined) return undefined;
    if (this.#servers.size >= this.#sweepAtSize) {
      for (const known of this.nodes) if (!this.#balancer.stateOf!(known)) this.remove(known);
      this.#sweepAtSize = 2 * this.#servers.size;
    }
    this.add(node, state.weight);
    return this.#servers.get(node);
  }
}

function withEffectiveWeight(server: Omit<ServerWithAgent, 'appliedWeight'>): ServerWithAgent {
  const { weight, weightFactor = 1, absoluteWeight = weight * weightFactor, admitted, keepsSessions } = server;
  const drains = weight === 0 || (!admitted && keepsSessions);
  return { ...server, appliedWeight: drains ? 0 : absoluteWeight };
}

function reasonsOf({ available, admitted, keepsSessions, up }: ServerWithAgent): Reasons {
  if (!available || !(admitted || keepsSessions)) return AGENT_STOPPED;
  return up ? 0 : AGENT_DOWN;
}
