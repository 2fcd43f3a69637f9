import { InvalidOptionError } from '../../../core/errors.ts';
import { checkOptions, checkRecord } from '../../../core/options.ts';
import { connectStore } from '../../../services/coordination/node/member.ts';
import type { CoordinationStore } from '../../../services/coordination/store.ts';
import { invalidSecret, checkRedacted, type AgentOptions } from '../../supervisor/agent/options.ts';
import { Fleet } from '../../supervisor/fleet/fleet.ts';
import type { FleetStatus } from '../../supervisor/fleet/view.ts';
import { resolveConnection, connectTo } from '../store/connect.ts';
import { escapeControls } from '../terminal.ts';
import { table } from '../text.ts';

/**
 * The `fleet` section of an agent's configuration. A fleet is a set of machines whose supervisor agents share a
 * deployment plan through a coordination store.
 */
export interface FleetChoice {
  readonly name: string;
  /** This machine's name in the fleet's plan. */
  readonly host: string;
  /** The store's URL, as for `--store`. For an embedded store, use `members` instead. */
  readonly store?: string;
  readonly members?: Readonly<Record<string, string>>;
  /** The members' cluster name, if it is not the default. */
  readonly cluster?: string;
  readonly secretFile?: string | readonly string[];
}

/** A fleet and its store. The caller must close the store. */
export interface OpenFleet {
  readonly fleet: Fleet;
  readonly store: CoordinationStore;
}

/** Validates the store settings. Errors omit the URL, which may contain a password. @throws InvalidOptionError */
export function checkFleet(choice: FleetChoice): FleetChoice {
  const allowed = 'an object with name, host, and store or members';
  const { store = null, members = {}, cluster } = checkRedacted(choice, () => checkOptions('fleet', choice, allowed));
  const memberEntries = checkRedacted(members, () =>
    checkRecord('fleet.members', members, 'an object with an address for each member'),
  );
  if (store === null ? memberEntries.length === 0 : typeof store !== 'string')
    throw invalidSecret('fleet.store', store, 'an address such as etcd://10.0.0.1:2379; or set fleet.members');
  if (cluster !== undefined && (store !== null || typeof cluster !== 'string' || cluster === ''))
    throw new InvalidOptionError(
      'fleet.cluster',
      cluster,
      'the name of the cluster of fleet.members, and not set with fleet.store',
    );
  return choice;
}

/** Connects to the store of a fleet. @throws InvalidOptionError */
export async function openFleet(choice: FleetChoice, options: AgentOptions): Promise<OpenFleet> {
  const { name, store: url = null, members = {}, cluster, secretFile = null } = choice;
  const storeChoice = { url, members, cluster, secretFile };
  // Skip group discovery: all agents must use the same group, and the members may still be opening it.
  const store = url === null ? await connectStore(await resolveConnection(storeChoice)) : await connectTo(storeChoice);
  const { rollout, gate, gateMs } = options;
  const rules = { ...(rollout && { rollout }), ...(gate && { gate }), ...(gateMs !== undefined && { gateMs }) };
  try {
    return { fleet: new Fleet(store, name, rules), store };
  } catch (error) {
    await store.close();
    throw error;
  }
}

/** Formats a fleet's status as text. */
export function fleetText({ hosts, missing, controller }: FleetStatus): string {
  const rows = hosts.flatMap(({ host, programs }) =>
    programs.map(({ name, state, version }) => [host, name, state, version ?? '']),
  );
  const missingLines = missing.length === 0 ? [] : [`NOT READY: ${missing.join(', ')}`];
  const lines = [`the agent of ${controller ?? 'NO HOST'} carries out upgrades`, ...missingLines];
  return [table(rows).trimEnd(), ...lines.map(escapeControls)].join('\n');
}
