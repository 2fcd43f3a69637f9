import { InvalidOptionError } from '../../../core/errors.ts';
import type { NodeId } from '../../../core/node-id.ts';
import { checkList, checkNumber } from '../../../core/options.ts';
import { Lifetime } from '../../../core/waiting/index.ts';
import type { AnyState } from '../../../replication/state/define.ts';
import { RandomFaults } from './faults.ts';
import { memberHandle, openTestClient, type TestClient } from './handles.ts';
import { MemberProcess } from './member-process.ts';
import { Members } from './members.ts';
import { checkDisturbances } from './network.ts';
import { checkSettings, type TestClusterOptions } from './options.ts';
import type { TestCluster } from './test-cluster.ts';
import { createTestTime } from './test-time.ts';
import { World } from './world.ts';

/**
 * Opens an in-memory cluster of a replicated state for a test. The members run the real code, on one virtual clock and
 * without sockets or files. Awaiting a call advances the clock until the call settles. The same seed gives the same
 * run. Resolves once the cluster is ready.
 *
 * - Idle time is skipped. After five election timeouts without a command, call or fault, the clock jumps ahead.
 *   Heartbeats and session keep-alives are skipped, so an idle month costs about as much as three minutes of
 *   heartbeats. Timers on `clock` still fire on time.
 *
 * @param definition - what `defineState` returned
 * @throws InvalidOptionError
 */
export async function openTestCluster<State extends AnyState>(
  definition: State,
  options: TestClusterOptions = {},
): Promise<TestCluster<State>> {
  const world = new World(checkSettings('openTestCluster', options));
  const { driver, network } = world;
  const members = new Members(world, (id) => new MemberProcess(id, definition, world));
  const faults = new RandomFaults(world, members);
  await driver.call(members.open());

  const clients: Pick<TestClient, 'close'>[] = [];
  const client = <Own extends AnyState>(clientDefinition = definition as AnyState as Own): TestClient<Own> => {
    members.checkOpen();
    const opened = openTestClient(world, network.newClientId(), clientDefinition);
    clients.push(opened);
    return opened;
  };
  const closeAll = async (): Promise<void> => {
    await Promise.all([members.close(), ...clients.map((openedClient) => openedClient.close())]);
  };
  const lifetime = new Lifetime('the test cluster');
  const close = (): Promise<void> => lifetime.close(() => driver.call(closeAll()).finally(() => driver.close()));
  const defaultClient = client<State>();
  return {
    ...createTestTime(world),
    ...faultControls(world, members),
    ids: world.settings.ids,
    state: defaultClient.state,
    with: (settings) => defaultClient.with(settings),
    watch: defaultClient.watch,
    client,
    member: (id) => memberHandle(world, members.get(id)),
    leader: () => driver.call(members.awaitLeader()),
    catchUp: () => driver.call(members.catchUp()),
    crash: async (id) => driver.call(members.get(id).crash()),
    stop: async (id) => driver.call(members.stop(members.get(id))),
    async restart(id, next) {
      const member = members.get(id);
      await driver.call(members.restart(member, next ?? member.definition));
      return memberHandle(world, member);
    },
    withFaults: (workload, faultOptions = {}) => faults.during(workload, faultOptions),
    close,
    [Symbol.asyncDispose]: close,
  };
}

/** The methods with which a test manipulates the network and the clocks of its simulated environment (`world`). */
export function faultControls(
  world: World,
  members: Members,
): Pick<TestCluster, 'partition' | 'isolate' | 'disturb' | 'heal' | 'setClockOffset'> {
  const { network, settings } = world;
  const recordControl = (...event: unknown[]): void => {
    members.checkOpen();
    world.record(event.join(' '));
  };
  const checkId = (id: NodeId): NodeId => {
    if (network.ids.includes(id)) return id;
    throw new InvalidOptionError('id', id, `the id of a member or a client: ${network.ids.join(', ')}`);
  };
  return {
    partition(...sides) {
      recordControl('partition', ...sides);
      const groups = sides.map((group) => checkList('a group', group, 'ids').map(checkId));
      const named = groups.flat();
      if (named.length === 0) throw new InvalidOptionError('groups', sides, "lists of ids, such as ['a'], ['b', 'c']");
      const duplicate = named.find((id, at) => named.indexOf(id) < at);
      if (duplicate !== undefined) throw new InvalidOptionError('id', duplicate, 'in only one group');
      network.partition([...groups, settings.ids.filter((id) => !named.includes(id))]);
    },
    isolate(id) {
      recordControl('isolate', id);
      network.isolate(checkId(id));
    },
    disturb(disturbances) {
      recordControl('disturb');
      network.disturbances = checkDisturbances(disturbances);
    },
    setClockOffset(id, ms) {
      recordControl('setClockOffset', id, ms);
      members.get(id).clockOffsetMs = checkNumber('ms', ms, { min: -settings.wallMs, max: 2 ** 46 });
    },
    heal() {
      recordControl('heal');
      network.reconnect();
      network.disturbances = checkDisturbances({});
    },
  };
}
