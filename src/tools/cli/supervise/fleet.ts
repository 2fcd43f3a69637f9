import { InvalidOptionError } from '../../../base/core/errors.js';
import { checkOptions } from '../../../base/core/options.js';
import type { CoordinationStore } from '../../../services/coordination/store.js';
import type { AgentOptions } from '../../supervisor/agent/options.js';
import { Fleet } from '../../supervisor/fleet/fleet.js';
import type { FleetStatus } from '../../supervisor/fleet/view.js';
import { connectTo } from '../store/connect.js';
import { table } from '../text.js';

/** Which fleet an agent belongs to, as its configuration says it. */
export interface FleetChoice {
  readonly name: string;
  /** What the plan calls this machine. */
  readonly host: string;
  /** The store: its address as for `--store`, or the members of an embedded one. */
  readonly store?: string;
  readonly members?: Readonly<Record<string, string>>;
  readonly secretFile?: string;
}

/** A fleet with its store, which is to be closed. */
export interface OpenFleet {
  readonly fleet: Fleet;
  readonly store: CoordinationStore;
}

/** Connects to the store of a fleet. @throws InvalidOptionError */
export async function openFleet(choice: FleetChoice, options: AgentOptions): Promise<OpenFleet> {
  const { name, store: url = null, members = {}, secretFile = null } = checkOptions('fleet', choice);
  if (url === null && Object.keys(members).length === 0)
    throw new InvalidOptionError('fleet.store', url, 'an address such as etcd://10.0.0.1:2379; or set fleet.members');
  const store = await connectTo({ url, members, secretFile });
  const { rollout, gate, gateMs } = options;
  const rules = { ...(rollout && { rollout }), ...(gate && { gate }), ...(gateMs !== undefined && { gateMs }) };
  try {
    return { fleet: new Fleet(store, name, rules), store };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** How a fleet is, for people. */
export function fleetText({ hosts, missing, controller }: FleetStatus): string {
  const rows = hosts.flatMap(({ host, programs }) =>
    programs.map(({ name, state, version }) => [host, name, state, version ?? '']),
  );
  const lacks = missing.length === 0 ? [] : [`NOT READY: ${missing.join(', ')}`];
  return [table(rows).trimEnd(), `the agent of ${controller ?? 'NO HOST'} carries out upgrades`, ...lacks].join('\n');
}
