import type { NodeId } from '../../base/core/node-id.js';
import type { Transport } from '../../base/core/transport.js';
import type { ChannelRequests, RequestOptions } from '../../io/requests/request.js';
import type { ReplicatedLog, ReplicatedLogStatus } from '../log/replicated-log.js';

/** The other members, as one of them knows and reaches them. Keeps what its log said last, which costs more than a command to ask for. */
export class Peers {
  readonly id: NodeId;
  readonly #log: ReplicatedLog;
  readonly #transport: Transport;
  readonly #requests: ChannelRequests;
  #status: Pick<ReplicatedLogStatus, 'leader' | 'members' | 'addresses'>;

  constructor(log: ReplicatedLog, transport: Transport, requests: ChannelRequests) {
    this.id = transport.id;
    this.#log = log;
    this.#transport = transport;
    this.#requests = requests;
    this.#status = log.status();
  }

  /** Asks the log again. */
  refresh(): void {
    this.#status = this.#log.status();
  }

  get leader(): NodeId | null {
    return this.#status.leader;
  }

  /** The members that vote, perhaps with this one. */
  get voters(): readonly NodeId[] {
    return this.#status.members;
  }

  /** All members, perhaps with this one. */
  get all(): NodeId[] {
    return Object.keys(this.#status.addresses);
  }

  get others(): NodeId[] {
    return this.all.filter((member) => member !== this.id);
  }

  /** Those of some members that are others, and not known to be away. */
  reachable(members: readonly NodeId[]): NodeId[] {
    const { peers } = this.#transport.status();
    return members.filter((member) => member !== this.id && peers.find(({ id }) => id === member)?.connected !== false);
  }

  /** Whether a member is connected whose version of quorate lacks a feature. */
  lack(feature: string): boolean {
    return membersLacking(feature, this.all, this.#transport).length > 0;
  }

  /** Asks a member once. That does not keep the process alive. */
  ask(member: NodeId, body: unknown, options?: RequestOptions): Promise<unknown> {
    return this.#requests.inBackground(() => this.#requests.request(member, body, options));
  }
}

/** The connected members whose version of quorate lacks a feature. */
export function membersLacking(
  feature: string,
  members: readonly NodeId[],
  transport: Pick<Transport, 'status'>,
): NodeId[] {
  const lacking = transport
    .status()
    .peers.filter(({ connected, features }) => connected && features?.includes(feature) === false);
  return lacking.map(({ id }) => id).filter((id) => members.includes(id));
}
